//! The metrics of kernel bypass. A node without `[xdp]` declares them without samples.

use gavel_api::Text;
use gavel_api::model::{Bypass, Status};

pub(super) fn write(page: &mut Text, Status { bypass, .. }: &Status) {
    let each = |page: &mut Text, value: fn(&Bypass) -> Option<u64>| {
        for (interface, value) in bypass.iter().filter_map(|it| Some((&it.interface, value(it)?))) {
            page.labelled(&[("interface", interface)], value);
        }
    };
    page.gauge("gavel_bypass_active", "1 while AF_XDP serves the interface, 0 while it cannot.");
    each(page, |it| Some(it.obstacle.is_none().into()));
    page.gauge("gavel_bypass_native", "1 if the XDP program runs in the card's driver.");
    each(page, |it| Some(it.native.into()));
    page.counter("gavel_bypass_receive_frames_total", "Frames of clients and peers.");
    each(page, |it| Some(it.received_frames));
    page.counter("gavel_bypass_transmit_frames_total", "Frames to clients and peers.");
    each(page, |it| Some(it.sent_frames));
    page.counter("gavel_bypass_dropped_frames_total", "Frames that were redirected and lost.");
    each(page, |it| Some(it.dropped_frames));
    page.counter("gavel_bypass_receive_bytes_total", "Bytes from clients through AF_XDP.");
    each(page, |it| Some(it.orders.as_ref()?.received_bytes));
    page.counter("gavel_bypass_transmit_bytes_total", "Bytes to clients through AF_XDP.");
    each(page, |it| Some(it.orders.as_ref()?.sent_bytes));
    page.gauge("gavel_bypass_connections", "Clients' connections through AF_XDP.");
    each(page, |it| Some(it.orders.as_ref()?.connections));
    page.gauge("gavel_bypass_kernel_connections", "Other hosts' connections without AF_XDP.");
    each(page, |it| Some(it.orders.as_ref()?.kernel_connections));
}
