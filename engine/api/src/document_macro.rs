//! The macros that declare the JSON documents of the API.

/// Adds the derives that every document needs.
macro_rules! documents {
    ($($item:item)+) => {
        $(#[derive(Clone, Debug, PartialEq, serde::Serialize, serde::Deserialize)]
        #[derive(schemars::JsonSchema)]
        $item)+
    };
}

/// Declares documents whose fields can all be left out. A row is `key: Type,` or, for a field with
/// a flag or a column, `key: Type = syntax,`. See [`crate::venue_setting_macros`].
macro_rules! entries {
    ($(
        $(#[$doc:meta])*
        $name:ident {
            $($(#[$($attribute:tt)+])* $field:ident: $type:ty $(= $syntax:expr)?,)+
        }
    )+) => {$(
        documents! {
            $(#[$doc])*
            #[derive(Default)]
            #[serde(deny_unknown_fields)]
            pub struct $name {$(
                $(#[$($attribute)+])*
                #[serde(skip_serializing_if = "Option::is_none")]
                pub $field: Option<$type>,
            )+}
        }

        impl_fields!($name { $($(#[$($attribute)+])* $field $(= $syntax)?,)+ });
    )+};
}

/// Implements [`crate::venue_setting_macros::Fields`] from the rows of a document.
macro_rules! impl_fields {
    ($name:ident { $($(#[$($attribute:tt)+])* $field:ident $(= $syntax:expr)?,)+ }) => {
        impl $crate::venue_setting_macros::Fields for $name {
            fn fields() -> Vec<$crate::venue_setting_macros::Field> {
                let rows = [$(
                    $crate::venue_setting_macros::Field::of_row(
                        stringify!($field),
                        concat!($(doc_text!($($attribute)+)),*),
                        optional!($($syntax)?),
                    ),
                )+];
                rows.into_iter().flatten().collect()
            }
        }
    };
}

/// The text of one line of a doc comment; empty for any other attribute.
macro_rules! doc_text {
    (doc = $text:literal) => {
        $text
    };
    ($($other:tt)+) => {
        ""
    };
}

/// `Some` of the argument, or `None` without one.
macro_rules! optional {
    () => {
        None
    };
    ($value:expr) => {
        Some($value)
    };
}
