//! Macros that declare the struct of an SBE block or message, and a table of its fields' offsets.

macro_rules! block {
    ($(#[$doc:meta])* $name:ident($bytes:literal) { $($field:ident: $ty:ty),* $(,)? }) => {
        $(#[$doc])*
        #[derive(
            Clone, Copy, Debug, PartialEq, Eq,
            FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned,
        )]
        #[repr(C)]
        pub(crate) struct $name { $(pub(crate) $field: $ty),* }

        impl Parts for $name {
            const FIELDS: &'static [Field] = &[$(Field {
                name: stringify!($field),
                offset_bytes: core::mem::offset_of!($name, $field),
                bytes: size_of::<$ty>(),
                inner: <$ty as Parts>::FIELDS,
            }),*];
        }

        const _: () = assert!(size_of::<$name>() == $bytes);
    };
}

macro_rules! templates {
    ($($(#[$doc:meta])* $id:literal
        $name:ident($bytes:literal $(, $first:literal before version $grown_in:literal)?)
        $fields:tt $([$($group:literal: $entry:ty),+])?;)+) => {
        $(block! { $(#[$doc])* $name($bytes) $fields }
        impl Template for $name {
            const ID: u16 = $id;
            const FIRST_BYTES: usize = [$($first,)? $bytes][0];
            const GROWN_IN: u16 = [$($grown_in,)? 0][0];
        })+

        /// Every template, in ascending order of its number.
        pub const TEMPLATES: &[TemplateLayout] = &[$(TemplateLayout {
            name: stringify!($name),
            id: $id,
            block_bytes: $bytes,
            first_bytes: <$name as Template>::FIRST_BYTES,
            grown_in: <$name as Template>::GROWN_IN,
            fields: <$name as Parts>::FIELDS,
            groups: &[$($(GroupLayout {
                name: $group,
                entry_bytes: size_of::<$entry>(),
                fields: <$entry as Parts>::FIELDS,
            }),+)?],
        }),+];
    };
}
