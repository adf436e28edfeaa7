//! The venue's instruments, by name and by id.

use crate::codec::{Message, integer, tag, time_text};
use gavel_types::{AuctionCause, InstrumentNotice, Product, SymbolId};
use std::collections::{BTreeMap, HashMap};

/// The SecurityIDSource (22) of the venue's own ids.
const EXCHANGE_SYMBOL: &[u8] = b"8";

/// The instruments that a gateway knows. All its sessions share them.
#[derive(Debug, Default)]
pub struct Instruments {
    by_id: BTreeMap<SymbolId, Instrument>,
    by_name: HashMap<Box<[u8]>, SymbolId>,
}

#[derive(Debug)]
pub(crate) struct Instrument {
    pub(crate) notice: InstrumentNotice,
    pub(crate) product: Product,
    /// Symbol (55): the name, or the id of an instrument without one.
    pub(crate) name: String,
    pub(crate) cause: AuctionCause,
}

impl Instrument {
    pub(crate) fn new(notice: InstrumentNotice, product: &Product) -> Self {
        let name = match notice.name.as_str() {
            "" => notice.symbol.to_string(),
            name => name.replace(char::is_control, " "),
        };
        Self { notice, product: *product, name, cause: AuctionCause::None }
    }

    /// The contract's expiry as a UTCTimestamp.
    pub(crate) fn expiry(&self) -> Option<String> {
        Some(self.product.contract.expires).filter(|it| it.0 != 0).map(time_text)
    }
}

impl Instruments {
    /// Adds an instrument that has no contract and no tick table, or replaces the one with its id.
    pub fn insert(&mut self, notice: InstrumentNotice) {
        self.insert_with(notice, &Product::default());
    }

    /// Adds an instrument, or replaces the one with its id.
    pub fn insert_with(&mut self, notice: InstrumentNotice, product: &Product) {
        let instrument = Instrument::new(notice, product);
        if let Some(old) = self.by_id.get(&notice.symbol)
            && self.by_name.get(old.name.as_bytes()) == Some(&notice.symbol)
        {
            self.by_name.remove(old.name.as_bytes());
        }
        if !notice.name.as_str().is_empty() {
            self.by_name.insert(instrument.name.as_bytes().into(), notice.symbol);
        }
        self.by_id.insert(notice.symbol, instrument);
    }

    /// Notes why an instrument is in an auction. The next insertion of the instrument forgets it.
    pub fn set_cause(&mut self, symbol: SymbolId, cause: AuctionCause) {
        self.by_id.entry(symbol).and_modify(|it| it.cause = cause);
    }

    pub(crate) fn by_id(&self, symbol: SymbolId) -> Option<&Instrument> {
        self.by_id.get(&symbol)
    }

    /// The instrument whose id has these digits.
    fn by_digits(&self, digits: &[u8]) -> Option<&Instrument> {
        self.by_id(SymbolId(integer(digits)?.try_into().ok()?))
    }

    /// The instrument with this Symbol (55).
    pub(crate) fn by_name(&self, name: &[u8]) -> Option<&Instrument> {
        match self.by_name.get(name) {
            Some(symbol) => self.by_id(*symbol),
            None => self.by_digits(name).filter(|it| it.name.as_bytes() == name),
        }
    }

    /// The instrument of a message: by Symbol (55), or else by SecurityID (48) of the exchange.
    /// `None` also if that id is not the Symbol's.
    pub(crate) fn named_by(&self, message: &Message<'_>) -> Option<&Instrument> {
        let id = message.get(tag::SECURITY_ID);
        let source = message.get(tag::SECURITY_ID_SOURCE);
        let Some(name) = message.get(tag::SYMBOL).filter(|name| *name != b"[N/A]") else {
            return self
                .by_digits(id.filter(|_| source.is_none_or(|source| source == EXCHANGE_SYMBOL))?);
        };
        let other = id.and_then(|id| self.by_digits(id));
        let is_own_id = id.is_some() && source.map_or(other.is_some(), |it| it == EXCHANGE_SYMBOL);
        let agrees = |it: &&Instrument| {
            !is_own_id || id == Some(name) || other.is_some_and(|other| other.notice == it.notice)
        };
        self.by_name(name).filter(agrees)
    }

    /// All instruments, sorted by id.
    pub(crate) fn all(&self) -> impl Iterator<Item = &Instrument> {
        self.by_id.values()
    }
}
