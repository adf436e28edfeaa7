//! The field offsets of the wire structs, which tests compare with the schema.
//!
//! Inputs -> outputs: none; constants made from the structs by the compiler.
//! Invariants: one entry for each template; fields in the order of their offsets, without gaps.
//! Limits: none.
//! Not here: the schema (`schema/gavel.xml`), which a test compares with this.

pub use crate::template::TEMPLATES;
pub use crate::template::wide_feed::TEMPLATES as FEED_TEMPLATES;

/// One field of a block.
#[derive(Clone, Copy, Debug)]
pub struct Field {
    /// The Rust field name: the schema's name in snake case.
    pub name: &'static str,
    /// The offset from the start of the block, or of the enclosing field.
    pub offset_bytes: usize,
    /// The field's size.
    pub bytes: usize,
    /// The nested fields, if this field is a block shared by several templates; else empty.
    pub inner: &'static [Field],
}

/// One repeating group.
#[derive(Clone, Copy, Debug)]
pub struct GroupLayout {
    /// Name in the schema.
    pub name: &'static str,
    /// Bytes of one entry.
    pub entry_bytes: usize,
    /// Fields of one entry.
    pub fields: &'static [Field],
}

/// One message template.
#[derive(Clone, Copy, Debug)]
pub struct TemplateLayout {
    /// Name in the schema.
    pub name: &'static str,
    /// SBE template id.
    pub id: u16,
    /// Bytes of the root block.
    pub block_bytes: usize,
    /// The root block's size before it grew.
    pub first_bytes: usize,
    /// The first schema version from 2 on in which the block grew; 0 if there is none.
    pub grown_in: u16,
    /// Fields of the root block.
    pub fields: &'static [Field],
    /// The groups that follow the root block, in order.
    pub groups: &'static [GroupLayout],
}
