//! Cuts a body that is longer than a report's into the equal parts of one report, and joins them.

/// Gives the type `$whole` its `parts` and `from_parts`. `$part` is the body of one part, with
/// `PART_BYTES` bytes, and `Report::$report` makes its report.
macro_rules! long_body {
    ($whole:ident in $part:ident by $report:ident) => {
        impl $whole {
            /// The parts of the report to the session `to`.
            pub fn parts(&self, stamp: Stamp, to: SessionSlot) -> impl Iterator<Item = Report> {
                self.as_bytes().as_chunks().0.iter().zip(0..).map(move |(&bytes, part)| Report {
                    part,
                    parts: Self::PARTS as u8,
                    ..Report::$report(stamp, to, &$part { bytes })
                })
            }

            /// Reads the body from the parts of its report.
            #[must_use]
            pub fn from_parts(parts: &[Report]) -> Option<Self> {
                let parts: &[Report; Self::PARTS] = parts.try_into().ok()?;
                let bytes: [[u8; PART_BYTES]; _] =
                    parts.each_ref().map(|part| core::array::from_fn(|at| part.body[at]));
                Self::try_read_from_bytes(bytes.as_flattened()).ok()
            }
        }

        const _: () = assert!(PART_BYTES * $whole::PARTS == size_of::<$whole>());
    };
}

pub(super) use long_body;
