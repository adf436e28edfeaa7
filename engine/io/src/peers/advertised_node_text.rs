//! A node's *label*: a short text that it tells its peers, such as the URL of its admin API.
//!
//! The label follows the first byte of each report (udp_check.rs), so it is authenticated like any
//! frame. Builds without labels read only that first byte.
//!
//! Limits: [`LABEL_BYTES_MAX`]. The size is fixed because a hot thread copies labels.

/// Room for a URL with the longest host name.
const LABEL_BYTES_MAX: usize = gavel_contract::HOST_BYTES_MAX + "https://:65535".len();

#[derive(Clone, Copy, Debug)]
pub(super) struct Label {
    bytes: [u8; LABEL_BYTES_MAX],
    len: usize,
}

impl Label {
    /// The label in a report; `None` if it has none, or one that is too long.
    pub(super) fn of_report(report: &[u8]) -> Option<Self> {
        let text = report.get(1..).filter(|text| !text.is_empty())?;
        let mut bytes = [0; LABEL_BYTES_MAX];
        bytes.get_mut(..text.len())?.copy_from_slice(text);
        Some(Self { bytes, len: text.len() })
    }

    pub(super) fn text(&self) -> String {
        String::from_utf8_lossy(&self.bytes[..self.len]).into_owned()
    }
}
