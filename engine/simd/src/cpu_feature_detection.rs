//! Finds out which vector instructions can be used.
//!
//! Invariants: an [`Isa`] exists only for instructions that the CPU and the operating system
//! support.

#[cfg(target_arch = "x86_64")]
cpufeatures::new!(avx2, "avx2");

/// An instruction set that this CPU supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Isa(pub(crate) Kind);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// What the program was compiled for: SSE2 on x86-64.
    Baseline,
    #[cfg(target_arch = "x86_64")]
    Avx2,
}

impl Isa {
    /// The usable instruction sets, from the baseline to the widest.
    pub fn supported() -> impl Iterator<Item = Self> {
        let kinds = [
            Some(Kind::Baseline),
            #[cfg(target_arch = "x86_64")]
            avx2::get().then_some(Kind::Avx2),
        ];
        kinds.into_iter().flatten().map(Self)
    }

    /// The widest usable instruction set.
    #[must_use]
    pub fn best() -> Self {
        Self::supported().last().unwrap_or(Self(Kind::Baseline))
    }

    #[must_use]
    pub fn name(self) -> &'static str {
        match self.0 {
            Kind::Baseline => "baseline",
            #[cfg(target_arch = "x86_64")]
            Kind::Avx2 => "AVX2",
        }
    }
}
