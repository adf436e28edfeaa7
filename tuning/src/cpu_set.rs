//! Sets of CPUs, as the kernel writes them: lists (`0-3,8`) and masks (`10f`).

use std::collections::BTreeSet;
use std::fmt;

/// Bits of one group of a mask; groups are parted by commas.
const GROUP_BITS: usize = 32;

/// Most CPUs that a list may name. A larger number is taken for a typing error.
const CPUS_MAX: usize = 8_192;

/// CPUs, each once, ascending.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CpuSet(BTreeSet<usize>);

impl CpuSet {
    /// Reads a list such as `0-3,8`. An empty text is the empty set.
    #[must_use]
    pub fn from_list(text: &str) -> Option<Self> {
        let mut cpus = BTreeSet::new();
        for part in text.trim().split(',').filter(|part| !part.is_empty()) {
            let (first, last) = part.split_once('-').unwrap_or((part, part));
            let first = first.trim().parse().ok()?;
            let last = last.trim().parse::<usize>().ok()?;
            if last >= CPUS_MAX || first > last {
                return None;
            }
            cpus.extend(first..=last);
        }
        Some(Self(cpus))
    }

    /// Reads a mask such as `ff` or `1,00000000`.
    #[must_use]
    pub fn from_mask(text: &str) -> Option<Self> {
        let mut cpus = BTreeSet::new();
        for (group, digits) in text.trim().rsplit(',').enumerate() {
            let bits = u32::from_str_radix(digits, 16).ok()?;
            let is_set = |bit: &usize| bits >> bit & 1 == 1;
            cpus.extend((0..GROUP_BITS).filter(is_set).map(|bit| group * GROUP_BITS + bit));
        }
        Some(Self(cpus))
    }

    /// The mask that [`CpuSet::from_mask`] reads.
    #[must_use]
    pub fn mask(&self) -> String {
        let groups = self.0.last().map_or(1, |last| last / GROUP_BITS + 1);
        let mut bits = vec![0_u32; groups];
        for cpu in &self.0 {
            bits[cpu / GROUP_BITS] |= 1 << (cpu % GROUP_BITS);
        }
        let texts: Vec<_> = bits.iter().rev().map(|group| format!("{group:08x}")).collect();
        texts.join(",")
    }

    /// True if this set is a subset of `other`.
    #[must_use]
    pub fn is_within(&self, other: &Self) -> bool {
        self.0.is_subset(&other.0)
    }

    /// The CPUs of this set that are not in `other`.
    #[must_use]
    pub fn without(&self, other: &Self) -> Self {
        Self(self.0.difference(&other.0).copied().collect())
    }

    #[must_use]
    pub fn contains(&self, cpu: usize) -> bool {
        self.0.contains(&cpu)
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The CPUs in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = usize> + '_ {
        self.0.iter().copied()
    }
}

impl FromIterator<usize> for CpuSet {
    fn from_iter<I: IntoIterator<Item = usize>>(cpus: I) -> Self {
        Self(cpus.into_iter().collect())
    }
}

impl fmt::Display for CpuSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let cpus: Vec<usize> = self.iter().collect();
        let ranges = cpus.chunk_by(|cpu, next| cpu + 1 == *next).map(|run| match run {
            [first, .., last] => format!("{first}-{last}"),
            _ => run[0].to_string(),
        });
        f.write_str(&ranges.collect::<Vec<_>>().join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn lists_and_masks_read_as_the_kernel_writes_them() {
        let set = CpuSet::from_list("0-3,8\n").unwrap();
        assert_eq!(set.to_string(), "0-3,8");
        assert_eq!(set.mask(), "0000010f");
        assert_eq!(CpuSet::from_mask("10f").unwrap(), set);
        assert_eq!(CpuSet::from_mask("1,00000000").unwrap().to_string(), "32");
        assert!(CpuSet::from_list("").unwrap().is_empty());
        for wrong in ["a", "3-1", "0-99999", "1-"] {
            assert_eq!(CpuSet::from_list(wrong), None, "{wrong}");
        }
    }

    proptest! {
        #[test]
        fn any_set_comes_back_from_its_list_and_its_mask(
            cpus in proptest::collection::btree_set(0_usize..300, 0..40)
        ) {
            let set: CpuSet = cpus.into_iter().collect();
            prop_assert_eq!(CpuSet::from_list(&set.to_string()), Some(set.clone()));
            prop_assert_eq!(CpuSet::from_mask(&set.mask()), Some(set));
        }
    }
}
