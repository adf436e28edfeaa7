//! `orders.receive` and `[xdp]`: how bytes get from the network to the node.
//!
//! Not here: checks that need the command line or the topology (the node).

use crate::ConfigError;
use crate::raw_config::File;
use crate::validated_config::Check;
use std::path::PathBuf;

/// Linux's limit on the name of an interface.
const INTERFACE_BYTES_MAX: usize = 15;

/// The checked keys. default.toml explains them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransportSettings {
    pub uses_io_uring: bool,
    pub uses_card_timestamps: bool,
    pub orders_interface: Option<String>,
    pub peers_interface: Option<String>,
    pub loader: PathBuf,
    pub requires_xdp: bool,
    pub buffer_bytes: usize,
    pub busy_poll: BusyPollSetting,
}

/// `xdp.busy_poll`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BusyPollSetting {
    Auto,
    Steered,
    Off,
}

impl Check<'_> {
    pub(crate) fn transport(&self, raw: &File) -> Result<TransportSettings, ConfigError> {
        let receive = &raw.orders.receive;
        let xdp = &raw.xdp;
        if receive != "epoll" && receive != "io_uring" {
            let what = format!("is {receive:?}");
            return Err(self.refuse("orders", 0, "receive", what, "Choose epoll or io_uring"));
        }
        if xdp.required && xdp.orders.is_empty() && xdp.peers.is_empty() {
            let fix = "Set xdp.orders or xdp.peers";
            return Err(self.refuse(
                "xdp",
                0,
                "required",
                "is set without an interface".into(),
                fix,
            ));
        }
        if raw.orders.card_timestamps && !xdp.orders.is_empty() {
            let what = "is set, but AF_XDP uses the kernel's clock".into();
            return Err(self.refuse(
                "orders",
                0,
                "card_timestamps",
                what,
                "Remove it or xdp.orders",
            ));
        }
        let interface = |key, name: &String| {
            if name.len() > INTERFACE_BYTES_MAX || !name.bytes().all(|b| b.is_ascii_graphic()) {
                let fix = "Name a network interface as `ip link` shows it, such as eth0";
                return Err(self.refuse("xdp", 0, key, format!("is {name:?}"), fix));
            }
            Ok((!name.is_empty()).then(|| name.clone()))
        };
        let busy_poll = match xdp.busy_poll.as_str() {
            "auto" => BusyPollSetting::Auto,
            "steered" => BusyPollSetting::Steered,
            "off" => BusyPollSetting::Off,
            other => {
                let fix = "Choose auto, steered or off";
                return Err(self.refuse("xdp", 0, "busy_poll", format!("is {other:?}"), fix));
            }
        };
        Ok(TransportSettings {
            busy_poll,
            uses_io_uring: receive == "io_uring",
            uses_card_timestamps: raw.orders.card_timestamps,
            orders_interface: interface("orders", &xdp.orders)?,
            peers_interface: interface("peers", &xdp.peers)?,
            loader: xdp.loader.clone().into(),
            requires_xdp: xdp.required,
            buffer_bytes: self.range(("xdp", "buffer_kib"), xdp.buffer_kib, (4, 1_024))? << 10,
        })
    }
}
