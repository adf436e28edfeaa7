//! The text of a note that the machine itself adds to the audit trail, made without allocating.

use core::fmt::{self, Write};

/// The longest text. The rest of a longer one is cut off.
const BYTES_MAX: usize = 320;

pub(crate) struct AuditText {
    bytes: [u8; BYTES_MAX],
    len: usize,
}

impl AuditText {
    pub(crate) fn new() -> Self {
        Self { bytes: [0; BYTES_MAX], len: 0 }
    }

    pub(crate) fn add(&mut self, text: fmt::Arguments<'_>) {
        // The only error is a full buffer.
        let _ = self.write_fmt(text);
    }

    pub(crate) fn as_bytes(&self) -> &[u8] {
        &self.bytes[..self.len]
    }
}

impl Write for AuditText {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        let place = self.bytes.get_mut(self.len..self.len + text.len()).ok_or(fmt::Error)?;
        place.copy_from_slice(text.as_bytes());
        self.len += text.len();
        Ok(())
    }
}
