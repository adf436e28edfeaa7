//! The switch for *planted* bugs: deliberate ones, which test that the simulator finds them.

/// True if the field `mutation` of `$owner` holds this variant of the calling crate's `Mutation`.
///
/// Always false unless the calling crate is built with its feature `mutate`. The field and the enum
/// need to exist only with that feature.
#[macro_export]
#[allow(clippy::crate_in_macro_def, reason = "each calling crate has its own Mutation")]
macro_rules! planted {
    ($owner:expr, $bug:ident) => {{
        #[cfg(feature = "mutate")]
        let is_planted = $owner.mutation == Some(crate::Mutation::$bug);
        #[cfg(not(feature = "mutate"))]
        let is_planted = $crate::never_planted(&$owner);
        is_planted
    }};
}

/// Always false. A function and not a constant, so that lints treat the surrounding condition alike
/// with and without the feature.
#[doc(hidden)]
#[inline]
#[must_use]
pub const fn never_planted<T>(_: &T) -> bool {
    false
}
