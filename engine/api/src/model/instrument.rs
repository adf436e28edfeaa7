//! The settings of an instrument, one row each. [`crate::venue_setting_macros`] explains what a row
//! gives.
//!
//! To add a setting, add its row to the table below, and its rule to gavel-venue: product_terms.rs
//! for a term of the contract, bands_and_volatility_ranges.rs for a band.

use super::number_date_or_time::Scalar;
use crate::venue_setting_macros::{Kind, Section, column, flag};

/// The values of `stp`.
pub const STP_MODES: [&str; 5] =
    ["allow", "cancel-aggressor", "cancel-resting", "cancel-both", "decrement"];

/// A price, or none.
const EDGE: &str = r"^(-?[0-9]{1,11}(\.[0-9]{1,9})?|none)$";

/// A distance, a percentage, or none.
const WIDTH: &str = r"^([0-9]{1,11}(\.[0-9]{1,9})?%?|none)$";

/// Declares [`Instrument`] and [`Bands`] from one table, whose rows are those of `entries!`.
macro_rules! instrument {
    (
        settings { $($settings:tt)+ }
        bands {$(
            $(#[$($doc:tt)+])*
            $field:ident: $type:ty = $syntax:expr =>
                $(#[$band_attribute:meta])* $band_field:ident: $band_type:ty,
        )+}
        options { $($options:tt)+ }
    ) => {
        entries! {
            /// An instrument. Prices and quantities are decimals in its own units.
            Instrument {
                $($settings)+
                $($(#[$($doc)+])* $field: $type = column($syntax.kind),)+
                $($options)+
            }
        }

        documents! {
            /// A symbol's price bands. A band that is left out stays; `none` removes one. So does
            /// 0, except as `low` or `high` of a symbol whose `price_min` is 0 or less.
            #[serde(deny_unknown_fields)]
            pub struct Bands {
                $($(#[$($doc)+])* $(#[$band_attribute])* pub $band_field: Option<$band_type>,)+
                /// The change may cancel bids above and asks below the band. Without this, it is
                /// refused.
                #[serde(skip_serializing_if = "Option::is_none")]
                pub cancel_orders: Option<bool>,
            }
        }

        impl_fields!(Bands { $($(#[$($doc)+])* $band_field = $syntax,)+ });

        impl From<Bands> for Instrument {
            fn from(bands: Bands) -> Self {
                Self {
                    $($field: bands.$band_field.map(Into::into),)+
                    cancel_orders: bands.cancel_orders,
                    ..Self::default()
                }
            }
        }

        impl From<Instrument> for Bands {
            fn from(instrument: Instrument) -> Self {
                Self {
                    $($band_field: instrument.$field.map(Into::into),)+
                    cancel_orders: instrument.cancel_orders,
                }
            }
        }
    };
}

instrument! {
    // These flags belong to `gavel venue instrument add` and `change`.
    settings {
        /// SecurityID (tag 48); a new instrument without one gets the next.
        id: u32 = column(Kind::U32),
        /// At most 32 bytes, and unique.
        name: Scalar = column(Kind::Text),
        /// Smallest price step; a new instrument needs it, or `ticks`.
        tick: Scalar = flag("PRICE", Kind::Decimal)
            .help("Smallest price step; a new instrument needs it, or --ticks"),
        /// The name of its tick table, in place of `tick`: rts11-1 to rts11-6, or the venue's own.
        ticks: String = flag("NAME", Kind::Text)
            .conflicts_with("tick")
            .shown_in(Section::Contract),
        /// Smallest quantity step, such as 0.001; default: 1.
        lot: Scalar = flag("QTY", Kind::Decimal),
        /// Decimals of a quantity; default: those of the lot.
        qty_scale: u8 = flag("N", Kind::U8),
        /// Lowest price accepted, which may be 0 or less; default: one tick.
        price_min: Scalar = flag("PRICE", Kind::Price),
        /// Highest price accepted; default: 1,000,000,000.
        price_max: Scalar = flag("PRICE", Kind::Price),
        /// Largest quantity of one order; default: 1,000,000,000, or the most that the book holds.
        qty_max: Scalar = flag("QTY", Kind::Decimal),
        /// Least quantity of one order; 0 for any.
        qty_min: Scalar = flag("QTY", Kind::Decimal).shown_in(Section::Contract),
        /// Least value of one order; 0 for any.
        value_min: Scalar = flag("AMOUNT", Kind::Decimal).shown_in(Section::Contract),
        /// An order's value is its price times its quantity times this; default: 1.
        multiplier: Scalar = flag("N", Kind::Decimal).shown_in(Section::Contract),
        /// The currency of its prices, of at most 8 capital letters or digits; or none.
        currency: String = flag("CODE", Kind::Text).shown_in(Section::Contract),
        /// The asset that its quantities count, or none. With `quote`, orders need funds.
        base: String = flag("ASSET", Kind::Text).shown_in(Section::Funding),
        /// The asset of its prices and fees, or none.
        quote: String = flag("ASSET", Kind::Text).shown_in(Section::Funding),
        /// The resting side's fee, such as 0.1%; below 0 for a rebate; default: 0.
        maker_fee: Scalar = flag("PERCENT", Kind::Rate).shown_in(Section::Funding),
        /// The aggressor's fee; default: 0.
        taker_fee: Scalar = flag("PERCENT", Kind::Rate).shown_in(Section::Funding),
        /// Both sides' fee in an auction; by default the taker's, and at least 0.
        auction_fee: Scalar = flag("PERCENT", Kind::Rate).shown_in(Section::Funding),
        /// When it is delisted: RFC 3339 with an offset, the date of its last trading day, or none.
        expires: Scalar = flag("TIME", Kind::Text).shown_in(Section::Contract),
        /// Self-trade prevention for orders that name none: allow (the default), cancel-aggressor,
        /// cancel-resting, cancel-both or decrement.
        stp: String = flag("NAME", Kind::OneOf(&STP_MODES))
            .help("Self-trade prevention for orders that name none; default: allow"),
        /// How far from the other side's best price a market order trades; 0 for any distance.
        protection: Scalar = flag("PRICE", Kind::Decimal),
        /// The name of its calendar; empty for none. Default: the venue's.
        calendar: String = flag("NAME", Kind::Text),
        /// Whether it may trade; default: listed.
        state: Listing = column(Kind::OneOf(&["listed", "suspended", "delisted"])),
    }

    // These flags belong to `gavel venue bands`. After `=>` comes the same field in `Bands`, which
    // also names the flag. A new one needs `skip_serializing_if`: older nodes refuse unknown keys.
    bands {
        /// Lowest limit price accepted, or none. 0 means none unless `price_min` is 0 or less.
        band_low: Scalar = flag("PRICE", Kind::PriceOrNone) =>
            #[schemars(pattern(EDGE))]
            low: String,
        /// Highest limit price accepted, or none. 0 means none unless `price_min` is 0 or less.
        band_high: Scalar = flag("PRICE", Kind::PriceOrNone) =>
            #[schemars(pattern(EDGE))]
            high: String,
        /// Greatest distance of a trade from the last trade's price, such as 5 or 2%; 0 for none.
        band_dynamic: Scalar = flag("WIDTH", Kind::Width) =>
            #[schemars(pattern(WIDTH))]
            dynamic: String,
        /// The same from the last auction's price, or else the reference price.
        band_static: Scalar = flag("WIDTH", Kind::Width) =>
            #[schemars(pattern(WIDTH))]
            #[serde(skip_serializing_if = "Option::is_none")]
            r#static: String,
        /// An auction whose price is further than this from the last trade's is extended again.
        band_extension: Scalar = flag("WIDTH", Kind::Width) =>
            #[schemars(pattern(WIDTH))]
            #[serde(skip_serializing_if = "Option::is_none")]
            extension: String,
        /// A volatility auction or an extension lasts between this and twice this; default: 120.
        call_seconds: u16 = flag("N", Kind::U16) =>
            #[serde(skip_serializing_if = "Option::is_none")]
            call_seconds: u16,
        /// At a band: reject the order, also halt the instrument, or begin a volatility auction.
        band_action: BandAction = flag("ACTION", Kind::OneOf(&["reject", "halt", "auction"])) =>
            action: BandAction,
        /// What decides between equally good auction prices: the reference price, or the surplus.
        auction_price_rule: AuctionPriceRule =
            flag("RULE", Kind::OneOf(&["reference", "surplus"])) =>
            #[serde(skip_serializing_if = "Option::is_none")]
            auction_price_rule: AuctionPriceRule,
        /// A scheduled auction ends at a random time up to this long after its end; default: 0.
        random_end_seconds: u16 = flag("N", Kind::U16) =>
            #[serde(skip_serializing_if = "Option::is_none")]
            random_end_seconds: u16,
    }

    // These apply to one request, and are not stored.
    options {
        /// Its reference price. One that differs from the present one supersedes the last trade.
        reference: Scalar = flag("PRICE", Kind::Price),
        /// The change may cancel resting orders. Without this, it is refused if it would.
        cancel_orders: bool,
        /// The change may make an auction's trades. Without this, it is refused if it would.
        uncross: bool,
        /// If it becomes listed during continuous trading hours, it begins with an auction.
        auction: bool,
    }
}

documents! {
    /// Whether an instrument may trade.
    #[derive(Copy)]
    #[serde(rename_all = "snake_case")]
    pub enum Listing {
        /// The instrument trades by its calendar.
        Listed,
        /// The instrument is halted until it is listed again. Its quotes end, and other orders
        /// stay.
        Suspended,
        /// The instrument is closed, and has no orders.
        Delisted,
    }

    /// What happens when an order breaches a band.
    #[derive(Copy)]
    #[serde(rename_all = "snake_case")]
    pub enum BandAction {
        /// The order is rejected, or its remainder cancelled.
        Reject,
        /// As reject, and the symbol halts.
        Halt,
        /// Leaving the dynamic or the static range begins a volatility auction.
        Auction,
    }

    /// What decides between auction prices that have the same volume and the same surplus.
    #[derive(Copy)]
    #[serde(rename_all = "snake_case")]
    pub enum AuctionPriceRule {
        /// The price nearest to the reference price.
        Reference,
        /// The highest price if buyers are left over, and the lowest if sellers are, as on Xetra.
        Surplus,
    }
}
