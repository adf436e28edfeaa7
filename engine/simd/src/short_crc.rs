//! CRC32C of a few bytes. A library's set-up for long input costs more than such a sum itself.

#[cfg(target_arch = "x86_64")]
cpufeatures::new!(sse42, "sse4.2");

/// From here on it pays to sum several streams side by side, as the library does.
#[cfg(target_arch = "x86_64")]
const SHORT_BYTES_MAX: usize = 768;

/// The CRC32C of short input. `None` for long input, and on a CPU without the instruction.
#[inline]
#[must_use]
pub fn short_crc32c(bytes: &[u8]) -> Option<u32> {
    #[cfg(target_arch = "x86_64")]
    if bytes.len() <= SHORT_BYTES_MAX && sse42::get() {
        // SAFETY: the CPU has SSE4.2.
        return Some(unsafe { by_words(bytes) });
    }
    let _ = bytes;
    None
}

#[cfg(target_arch = "x86_64")]
#[target_feature(enable = "sse4.2")]
fn by_words(bytes: &[u8]) -> u32 {
    use core::arch::x86_64::{_mm_crc32_u8, _mm_crc32_u32, _mm_crc32_u64};
    let add = |crc, bytes: &[u8]| {
        let words = bytes.as_chunks().0.iter();
        words.fold(crc, |crc, word| _mm_crc32_u64(crc, u64::from_le_bytes(*word)))
    };
    // Pieces of fixed lengths, so that each is straight code.
    let (lines, mut rest) = bytes.as_chunks::<64>();
    let mut crc = lines.iter().fold(u64::from(u32::MAX), |crc, line| add(crc, line));
    for length in [32, 16, 8] {
        if let Some(piece) = rest.split_off(..length) {
            crc = add(crc, piece);
        }
    }
    let mut crc = crc as u32;
    if let Some((half, after)) = rest.split_first_chunk() {
        crc = _mm_crc32_u32(crc, u32::from_le_bytes(*half));
        rest = after;
    }
    !rest.iter().fold(crc, |crc, byte| _mm_crc32_u8(crc, *byte))
}

#[cfg(all(test, target_arch = "x86_64"))]
mod tests {
    use super::*;

    #[test]
    fn every_short_length_and_alignment_gives_the_librarys_sum() {
        let bytes =
            Vec::from_iter((0..800_u32).map(|nth| (nth.wrapping_mul(2_654_435_761) >> 24) as u8));
        for (start, length) in (0..8).flat_map(|start| (0..=769).map(move |it| (start, it))) {
            let input = &bytes[start..][..length];
            let is_short = length <= SHORT_BYTES_MAX && sse42::get();
            assert_eq!(short_crc32c(input), is_short.then(|| crc32c::crc32c(input)));
        }
    }
}
