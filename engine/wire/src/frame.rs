//! Frames: SOFH (length, encoding type), SBE message header, root block, groups.
//!
//! ```text
//! | u32 BE length, u16 BE 0xEB50 | blockLength templateId schemaId version | block | groups |
//! |         SOFH, 6 bytes        |  message header, 4 x u16 LE, 8 bytes   |
//! |<----------------------- length: the whole, SOFH included ---------------------------->|
//! ```
//!
//! Inputs -> outputs: the front of a byte stream in, one [`Frame`] that borrows from it out.
//! Invariants: a fault is reported as soon as the bytes that show it have arrived, and later bytes
//! never change the result.
//! Limits: a frame is at least [`PREAMBLE_BYTES`], and at most the limit for its direction.
//! Not here: the meaning of the block; resynchronisation (a fault ends the stream).
//! Source: SOFH 1.0; SBE 1.0, message structure.

use crate::server::MAX_SERVER_FRAME_BYTES;
use crate::template::{Block, Grown, Template};
use zerocopy::byteorder::{big_endian, little_endian};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout, Unaligned};

/// SBE schema id, in every frame.
pub const SCHEMA_ID: u16 = 18262;

/// Version of the schema that this build speaks.
pub const SCHEMA_VERSION: u16 = 6;

/// The oldest version with which a client can log on.
pub const OLDEST_VERSION: u16 = 2;

/// The version that this build writes in headers. Its clients may refuse a later one, so only
/// Negotiate, Establish and messages that this version cannot express carry a later one.
pub const WRITTEN_VERSION: u16 = 2;

/// First version that has the codes KeyWithdrawn and OperatorRequest.
pub const EXACT_CODES_VERSION: u16 = 3;

/// First version that has notices: instruments and busts.
pub const NOTICES_VERSION: u16 = 3;

/// First version in which a request can end with a SecurityMark.
pub const MARKS_VERSION: u16 = 4;

/// First version that has the messages for a firm's orders.
pub const FIRM_ORDERS_VERSION: u16 = 4;

/// First version that has contracts and tick tables, and in which a replace's StopPx may be 0.
pub const PRODUCTS_VERSION: u16 = 4;

/// First version that has balances, transfers and the money of fills.
pub const LEDGER_VERSION: u16 = 4;

/// The only version whose clients take reports of orders that are on no disk yet without asking.
pub const MEMORY_VERSION: u16 = 5;

/// First version in which the answers to orders, cancels and replaces end with ReceiveTime.
pub const RECEIVE_TIME_VERSION: u16 = 6;

/// First version that has an instrument's status, a firm's limits and its fills of the day.
pub const FIRM_QUERIES_VERSION: u16 = 6;

/// First version that has mass quotes, their protection, and a firm's own kill switch.
pub const QUOTES_VERSION: u16 = 6;

const MARK_BYTES: usize = 8;

/// SOFH encoding type of SBE 1.0, little endian.
pub const ENCODING_SBE_LE: u16 = 0xEB50;

/// The combined length of the SOFH and the SBE message header.
pub const PREAMBLE_BYTES: usize = 14;

/// The longest frame that a client may send. A MassQuote with all its entries needs most of it.
pub const MAX_CLIENT_FRAME_BYTES: usize = 4_096;

/// Room for any frame of a client but a MassQuote.
pub const SHORT_CLIENT_FRAME_BYTES: usize = 512;

#[derive(FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)]
pub(crate) struct Preamble {
    pub(crate) frame_bytes: big_endian::U32,
    pub(crate) encoding: big_endian::U16,
    pub(crate) block_bytes: little_endian::U16,
    pub(crate) template: little_endian::U16,
    pub(crate) schema: little_endian::U16,
    pub(crate) version: little_endian::U16,
}

const _: () = assert!(size_of::<Preamble>() == PREAMBLE_BYTES);

/// One whole frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Frame<'a> {
    /// SBE template id.
    pub template: u16,
    /// Version of the schema that the sender speaks.
    pub version: u16,
    /// The length of the whole frame, and so the offset of the next one.
    pub whole_bytes: usize,
    /// The root block, with the length that the header gives.
    pub block: &'a [u8],
    /// The repeating groups that follow the root block.
    pub groups: &'a [u8],
}

/// A framing error, after which the stream cannot be read any further.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FrameFault {
    /// The frame is shorter than its headers, or longer than the limit.
    Length {
        /// Length as found.
        bytes: u32,
    },
    /// The encoding is not SBE 1.0 little endian.
    Encoding {
        /// Encoding type as found.
        found: u16,
    },
    /// The schema id is not [`SCHEMA_ID`].
    Schema {
        /// Schema id as found.
        found: u16,
    },
    /// The root block is longer than the frame.
    Block {
        /// Template as found.
        template: u16,
        /// blockLength as found.
        block_bytes: u16,
    },
}

impl core::fmt::Display for FrameFault {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            Self::Length { bytes } => write!(f, "frame length {bytes} is out of bounds"),
            Self::Encoding { found } => {
                write!(
                    f,
                    "encoding type {found:#06x} is not SBE little endian ({ENCODING_SBE_LE:#06x})"
                )
            }
            Self::Schema { found } => write!(f, "schema id {found} is not ours ({SCHEMA_ID})"),
            Self::Block { template, block_bytes } => {
                write!(f, "block of {block_bytes} bytes exceeds the frame of template {template}")
            }
        }
    }
}

/// Splits the first frame off a client's byte stream; `None` if it is not complete yet.
///
/// # Errors
/// [`FrameFault`]: close the connection.
#[inline]
pub fn split(bytes: &[u8]) -> Result<Option<Frame<'_>>, FrameFault> {
    split_within(bytes, MAX_CLIENT_FRAME_BYTES)
}

/// Splits the first frame off a server's byte stream; `None` if it is not complete yet.
///
/// # Errors
/// [`FrameFault`]: close the connection.
#[inline]
pub fn split_server(bytes: &[u8]) -> Result<Option<Frame<'_>>, FrameFault> {
    split_within(bytes, MAX_SERVER_FRAME_BYTES)
}

#[inline(always)]
fn split_within(bytes: &[u8], max_bytes: usize) -> Result<Option<Frame<'_>>, FrameFault> {
    let Some((&length, rest)) = bytes.split_first_chunk::<4>() else { return Ok(None) };
    let length = u32::from_be_bytes(length);
    let whole_bytes = length as usize;
    if !(PREAMBLE_BYTES..=max_bytes).contains(&whole_bytes) {
        return Err(FrameFault::Length { bytes: length });
    }
    if let Some(&encoding) = rest.first_chunk::<2>() {
        let found = u16::from_be_bytes(encoding);
        if found != ENCODING_SBE_LE {
            return Err(FrameFault::Encoding { found });
        }
    }
    let Ok((preamble, _)) = Preamble::ref_from_prefix(bytes) else { return Ok(None) };
    let template = preamble.template.get();
    if preamble.schema.get() != SCHEMA_ID {
        return Err(FrameFault::Schema { found: preamble.schema.get() });
    }
    let block_bytes = preamble.block_bytes.get();
    if usize::from(block_bytes) > whole_bytes - PREAMBLE_BYTES {
        return Err(FrameFault::Block { template, block_bytes });
    }
    let Some(body) = bytes.get(PREAMBLE_BYTES..whole_bytes) else { return Ok(None) };
    let (block, groups) = body.split_at(usize::from(block_bytes));
    let version = preamble.version.get();
    Ok(Some(Frame { template, version, whole_bytes, block, groups }))
}

/// A block that does not fit its template.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BlockFault {
    /// Fields of the template are missing.
    Short,
    /// The frame has extra bytes, although the sender's version is not newer than ours.
    Long,
}

impl<'a> Frame<'a> {
    /// True if the sender's schema is newer, so that the frame may have fields unknown to this
    /// build.
    #[must_use]
    pub fn is_newer(&self) -> bool {
        self.version > SCHEMA_VERSION
    }

    /// The root block of a template without groups.
    pub(crate) fn view<T: Template>(&self) -> Result<&'a T, BlockFault> {
        if !self.groups.is_empty() && !self.is_newer() {
            return Err(BlockFault::Long);
        }
        self.view_with_groups()
    }

    /// True if the version is older than any that a client may speak. Stored reports can have it.
    #[must_use]
    pub fn is_early(&self) -> bool {
        self.version < OLDEST_VERSION
    }

    /// The root block of a template that has grown. Fields that an older sender lacks get defaults.
    #[inline(always)]
    pub(crate) fn view_grown<T: Grown>(&self) -> Result<T, BlockFault> {
        if self.version >= T::GROWN_IN {
            return self.view().copied();
        }
        match self.block.len() {
            _ if !self.groups.is_empty() => Err(BlockFault::Long),
            bytes if bytes < T::FIRST_BYTES => Err(BlockFault::Short),
            bytes if bytes > T::FIRST_BYTES => Err(BlockFault::Long),
            _ => {
                let mut block = T::absent();
                block.as_mut_bytes()[..T::FIRST_BYTES].copy_from_slice(self.block);
                Ok(block)
            }
        }
    }

    /// The root block of a template whose groups the caller reads.
    pub(crate) fn view_with_groups<T: Template>(&self) -> Result<&'a T, BlockFault> {
        debug_assert_eq!(self.template, T::ID, "a block is read as its own template");
        let (block, extra) = T::ref_from_prefix(self.block).map_err(|_| BlockFault::Short)?;
        if extra.is_empty() || self.is_newer() { Ok(block) } else { Err(BlockFault::Long) }
    }
}

/// Writes a frame without groups; returns its length.
///
/// # Panics
/// If `out` is shorter than the frame.
#[inline(always)]
pub(crate) fn put<T: Template>(block: &T, out: &mut [u8]) -> usize {
    put_with_groups(block, 0, out)
}

/// Like [`put`], but writes this version in the header.
#[inline(always)]
pub(crate) fn put_as<T: Template>(version: u16, block: &T, out: &mut [u8]) -> usize {
    let whole_bytes = put(block, out);
    set_version(out, version);
    whole_bytes
}

/// Like [`put`], for a block that ends with a SecurityMark. A null mark is left out.
#[inline(always)]
pub(crate) fn put_marked<T: Template>(block: &T, out: &mut [u8]) -> usize {
    match block.as_bytes().strip_suffix(&[0; MARK_BYTES]) {
        Some(unmarked) => put_bytes(T::ID, unmarked, 0, out),
        None => put_as(MARKS_VERSION, block, out),
    }
}

/// Sets the version in a frame's header. In Establish, it says which version the client reads.
///
/// # Panics
/// If `frame` is shorter than the headers.
#[inline]
pub fn set_version(frame: &mut [u8], version: u16) {
    let (preamble, _) = Preamble::mut_from_prefix(frame).expect("a frame has a preamble");
    preamble.version = version.into();
}

/// Writes a frame's headers and root block, and returns the whole frame's length. The caller then
/// writes `groups_bytes` of groups after the block.
///
/// # Panics
/// If `out` is shorter than the frame.
#[inline(always)]
pub(crate) fn put_with_groups<T: Template>(
    block: &T,
    groups_bytes: usize,
    out: &mut [u8],
) -> usize {
    put_bytes(T::ID, block.as_bytes(), groups_bytes, out)
}

#[inline(always)]
fn put_bytes(template: u16, block: &[u8], groups_bytes: usize, out: &mut [u8]) -> usize {
    let whole_bytes = PREAMBLE_BYTES + block.len() + groups_bytes;
    assert!(whole_bytes <= out.len(), "a frame fits the room that it is written to");
    let preamble = Preamble {
        frame_bytes: (whole_bytes as u32).into(),
        encoding: ENCODING_SBE_LE.into(),
        block_bytes: (block.len() as u16).into(),
        template: template.into(),
        schema: SCHEMA_ID.into(),
        version: WRITTEN_VERSION.into(),
    };
    out[..PREAMBLE_BYTES].copy_from_slice(preamble.as_bytes());
    out[PREAMBLE_BYTES..PREAMBLE_BYTES + block.len()].copy_from_slice(block);
    whole_bytes
}

/// A mutable view of the start of the root block as `B`, in a frame that this crate encoded.
pub(crate) fn block_prefix_mut<B: Block>(frame: &mut [u8]) -> Option<&mut B> {
    let block = frame.get_mut(PREAMBLE_BYTES..)?;
    B::mut_from_prefix(block).ok().map(|(prefix, _)| prefix)
}
