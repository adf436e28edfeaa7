//! The state and the traffic of the process's AF_XDP devices, for the status.

use gavel_api::model::{Bypass, BypassedOrders};
use gavel_io::xdp::{Device, Redirect, State};
use std::sync::OnceLock;

static DEVICES: OnceLock<Vec<(Redirect, Device)>> = OnceLock::new();

/// Registers the AF_XDP device of each interface, so that [`figures`] reports on it.
pub(crate) fn watch(redirects: &[Redirect], devices: &[Device]) {
    DEVICES.get_or_init(|| redirects.iter().cloned().zip(devices.iter().cloned()).collect());
}

pub(crate) fn figures() -> Vec<Bypass> {
    let figures = |(redirect, device): &(Redirect, Device)| {
        let State { mode, obstacle, drawback, is_polled, polling_drawback, has_recent_drops } =
            device.state();
        let counts = device.counts();
        Bypass {
            interface: redirect.interface.clone(),
            native: mode.as_ref().is_some_and(|mode| mode.starts_with("native")),
            mode,
            obstacle,
            drawback,
            received_frames: counts.received_frames,
            sent_frames: counts.sent_frames,
            dropped_frames: counts.dropped_frames,
            dropped_recently: has_recent_drops,
            lacks_timestamps: counts.lacks_timestamps,
            busy_polling: is_polled,
            polling_drawback,
            orders: redirect.tcp.map(|_| BypassedOrders {
                received_bytes: counts.received_bytes,
                sent_bytes: counts.sent_bytes,
                connections: counts.connections,
                kernel_connections: counts.kernel_connections,
            }),
        }
    };
    DEVICES.get().into_iter().flatten().map(figures).collect()
}
