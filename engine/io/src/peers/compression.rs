//! LZ4 compression of a stream's frames, and when it is used.
//!
//! Compression costs the hot thread time, and gains only where the link is the limit. So it starts
//! when the socket refuses bytes, as in a catch-up over a slow link, and stops by itself.
//!
//! Invariants: a compressed frame is shorter than the plain one; no call allocates.
//! Limits: [`FRAME_BYTES_MIN`], [`AFTER_CONGESTION_BYTES`], [`SKIPPED_AFTER_FAILURE`].
//! Not here: encryption, which comes after compression (encryption.rs).

use gavel_contract::PEER_FRAME_BYTES_MAX;

/// Shorter frames are not compressed: they fill at most one packet.
const FRAME_BYTES_MIN: usize = 1_400;
/// Plain bytes that are compressed after the socket last refused some.
const AFTER_CONGESTION_BYTES: usize = 8 << 20;
/// Frames left uncompressed after one that did not shrink by an eighth, such as a snapshot chunk.
const SKIPPED_AFTER_FAILURE: u32 = 16;
/// LZ4's worst case for the longest frame. With less room it fails, and its error allocates.
const SCRATCH_BYTES: usize = PEER_FRAME_BYTES_MAX + PEER_FRAME_BYTES_MAX / 255 + 16;

pub(super) struct Compressor {
    scratch: Box<[u8]>,
    left_bytes: usize,
    skips: u32,
}

impl Compressor {
    pub(super) fn new() -> Self {
        Self { scratch: vec![0xA5; SCRATCH_BYTES].into(), left_bytes: 0, skips: 0 }
    }

    pub(super) fn on_congestion(&mut self) {
        self.left_bytes = AFTER_CONGESTION_BYTES;
    }

    /// Compresses a frame in place if that gains now, and returns its new length.
    pub(super) fn compress(&mut self, frame: &mut [u8]) -> Option<usize> {
        let is_due = self.left_bytes > 0 && frame.len() >= FRAME_BYTES_MIN;
        self.left_bytes = self.left_bytes.saturating_sub(frame.len());
        if !is_due {
            return None;
        }
        if self.skips > 0 {
            self.skips -= 1;
            return None;
        }
        let bytes = lz4::block::compress_to_buffer(frame, None, false, &mut self.scratch).ok()?;
        if bytes > frame.len() - frame.len() / 8 {
            self.skips = SKIPPED_AFTER_FAILURE;
            return None;
        }
        frame[..bytes].copy_from_slice(&self.scratch[..bytes]);
        Some(bytes)
    }
}

/// The plain frame's length; None if the bytes are no LZ4 block, or hold more than a frame.
pub(super) fn decompress(frame: &[u8], into: &mut [u8]) -> Option<usize> {
    lz4::block::decompress_to_buffer(frame, Some(PEER_FRAME_BYTES_MAX as i32), into).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn records() -> Vec<u8> {
        (0..8_192_u64).flat_map(|index| (index / 16).to_le_bytes()).collect()
    }

    #[test]
    fn frames_are_compressed_after_congestion_and_only_for_a_while() {
        let mut compressor = Compressor::new();
        assert_eq!(compressor.compress(&mut records()), None);
        compressor.on_congestion();
        let mut plain = vec![0; PEER_FRAME_BYTES_MAX];
        for _ in 0..AFTER_CONGESTION_BYTES / records().len() {
            let mut frame = records();
            let bytes = compressor.compress(&mut frame).unwrap();
            let bytes = decompress(&frame[..bytes], &mut plain).unwrap();
            assert!(plain[..bytes] == records());
        }
        assert_eq!(compressor.compress(&mut records()), None);
    }

    #[test]
    fn a_frame_that_does_not_shrink_stays_as_it_is_and_pauses_the_attempts() {
        let mut noise = vec![0; PEER_FRAME_BYTES_MAX];
        blake3::Hasher::new().finalize_xof().fill(&mut noise);
        let mut compressor = Compressor::new();
        let mut frame = noise.clone();
        compressor.on_congestion();
        assert_eq!(compressor.compress(&mut frame), None);
        assert!(frame == noise);
        let skipped = (0..100).take_while(|_| compressor.compress(&mut records()).is_none());
        assert_eq!(skipped.count(), SKIPPED_AFTER_FAILURE as usize);
    }

    #[test]
    fn a_block_that_holds_more_than_a_frame_is_refused() {
        let block = lz4::block::compress(&vec![0; PEER_FRAME_BYTES_MAX + 1], None, false).unwrap();
        assert_eq!(decompress(&block, &mut vec![0; 2 * PEER_FRAME_BYTES_MAX]), None);
    }
}
