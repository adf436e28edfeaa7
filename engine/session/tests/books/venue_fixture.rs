//! What the tests of the reference data share: a venue with two firms, and ways to change and read
//! it.

use crate::differential_harness::{Cluster, OTHER, SYMBOL, limit, plan, zeroed};
use gavel_contract::VenueMachine;
use gavel_session::reference_data::{ChangeRefusal, Draft};
use gavel_types::*;
use gavel_wire::client::Application;

/// Each firm's id is also that of its key and of its client. Firm n owns accounts 10n and 10n + 1.
pub(crate) const FIRMS: [u8; 2] = [1, 2];
pub(crate) const SECOND: u64 = 1_000_000_000;

pub(crate) fn firm(id: u8, stp: StpInstruction) -> FirmEntry {
    let default_account = Account(10 * u32::from(id));
    FirmEntry { default_account, stp, name: Name::cut("a firm"), ..zeroed() }
}

pub(crate) fn key(firm: u8) -> KeyEntry {
    KeyEntry { firm: FirmId(firm.into()), ..zeroed() }
}

pub(crate) fn entry(name: &str, calendar: u32, listing: Listing) -> InstrumentEntry {
    InstrumentEntry {
        calendar: CalendarId(calendar),
        listing,
        reserved: [0; 3],
        name: Name::cut(name),
    }
}

pub(crate) fn order(name: u64, side: Side, price: i64, account: u32) -> NewOrder {
    NewOrder { account: Account(account), ..limit(name, side, price) }
}

/// Days of 100 seconds: opening auction at 10, trading at 20, a break from 40 to 50, closing
/// auction at 70, closed at 80.
pub(crate) fn days(count: u16) -> Vec<Transition> {
    use TradingPhase::*;
    let day = [
        (10, OpeningAuction),
        (20, Continuous),
        (40, PreOpen),
        (50, Continuous),
        (70, ClosingAuction),
        (80, Closed),
    ];
    let transition = |nth: u16, (at, phase)| Transition {
        at_s: 100 * u32::from(nth) + at,
        day: TradingDay(nth),
        phase,
        begins_day: at == 10,
    };
    (0..count).flat_map(|nth| day.map(|it| transition(nth, it))).collect()
}

pub(crate) fn with_firms() -> Cluster {
    admit_firms(Cluster::new(plan(&[SYMBOL, OTHER])))
}

pub(crate) fn admit_firms(mut venue: Cluster) -> Cluster {
    venue.must(|draft| {
        for id in FIRMS {
            let of = FirmId(id.into());
            let first = 10 * u32::from(id);
            draft.firm(of, &firm(id, StpInstruction::Default)).key(id.into(), &key(id), "a key");
            draft.accounts(of, &[Account(first), Account(first + 1)]);
        }
        draft.settings(&SettingsEntry::default())
    });
    FIRMS.into_iter().for_each(|id| venue.connect(id, id.into(), 0));
    venue
}

impl Cluster {
    pub(crate) fn commit(&mut self, commands: &[Command]) -> Result<(), ChangeRefusal> {
        commands.iter().for_each(|command| self.apply(*command));
        let receipt = self.fast.reference_data().receipt();
        self.naive.iter().for_each(|naive| assert_eq!(naive.reference_data().receipt(), receipt));
        receipt.unwrap().outcome
    }

    /// Makes a change, and asserts that a dry run has predicted its outcome.
    pub(crate) fn change(
        &mut self,
        write: impl FnOnce(&mut Draft) -> &mut Draft,
    ) -> Result<(), ChangeRefusal> {
        let mut draft = Draft::default();
        write(&mut draft);
        self.apply(Command::tick());
        let dry = self.fast.check_change(draft.steps());
        let revision = self.fast.reference_data().revision();
        assert_eq!(self.commit(&draft.commands(7, Some(revision), b"ann: because")), dry);
        dry
    }

    /// Begins a leader's term under these rules.
    pub(crate) fn start(&mut self, rules: RulesVersion) {
        let start =
            AdminStart { regime: Regime { rules, ..*self.fast.regime() }.stored(), ..zeroed() };
        self.apply(Command::admin_start(SessionSlot::NONE, SeqNo(0), &start));
    }

    pub(crate) fn must(&mut self, write: impl FnOnce(&mut Draft) -> &mut Draft) {
        self.change(write).unwrap();
    }

    /// Establishes the session of `client` again with this key. True if that is accepted.
    pub(crate) fn reconnect(&mut self, client: u8, key_id: u64, reads_notices: bool) -> bool {
        let uuid = SessionUuid([client; 16]);
        let conn = ConnId(client.into());
        self.apply(Command::disconnect(
            SessionSlot::NONE,
            SeqNo(0),
            &DisconnectSession { conn, ..zeroed() },
        ));
        let asked = EstablishSession {
            uuid,
            conn,
            key_id,
            reads_notices: reads_notices.into(),
            ..zeroed()
        };
        self.apply(Command::establish(SessionSlot::NONE, SeqNo(0), &asked));
        self.fast.sessions().iter().any(|it| it.conn == Some(conn))
    }

    pub(crate) fn subscribe(&mut self, client: u8) {
        let query = InstrumentQuery { request_id: 1, symbol: None, subscribes: Some(true) };
        self.send(client, Application::MarketData(query.logged()));
    }

    pub(crate) fn definition(&self, symbol: SymbolId) -> DefineSymbol {
        self.fast.machine().symbol_state(symbol).unwrap().definition
    }

    pub(crate) fn phase(&self, symbol: SymbolId) -> TradingPhase {
        self.fast.machine().symbol_state(symbol).unwrap().phase
    }

    /// The reports since the last call, each as text of the form `CLIENT: WHAT`.
    pub(crate) fn heard(&mut self) -> Vec<String> {
        let words = |(client, report): (u8, Report)| {
            let what = match report.parse().unwrap() {
                ReportBody::New(_) => "new".into(),
                ReportBody::Trade(it) => format!("trade {}", it.last_qty),
                ReportBody::Rejected(it) => {
                    format!("{:?}", OrderRejectReason::from_code(it.order.detail).unwrap())
                }
                ReportBody::Canceled(it) => {
                    format!("canceled {:?}", CancelReason::from_code(it.order.detail).unwrap())
                }
                ReportBody::BusinessReject(it) => format!("{:?} {}", it.reason, it.ref_tag),
                ReportBody::Steering(it) => format!("{:?}", it.result),
                ReportBody::Instrument(it) => {
                    format!("{} {:?} {:?} {:?}", it.symbol, it.name, it.listing, it.phase)
                }
                ReportBody::InstrumentsEnd(it) => format!("{} instruments", it.count),
                ReportBody::Bust(it) => format!("bust of {} {:?}", it.trd_match_id, it.side),
                ReportBody::Transfer(it) if it.is_repeat => format!("{:?} again", it.result),
                ReportBody::Transfer(it) => format!("{:?}", it.result),
                ReportBody::Balance(it) => {
                    let available = it.available.get();
                    let held = it.held.get();
                    format!("{} has {available}+{held} {}", it.account.0, it.asset.name.as_str())
                }
                ReportBody::BalancesEnd(it) => format!("{} balances", it.count),
                ReportBody::Settlement(it) => {
                    format!("gets {} and {} less {}", it.size.get(), it.value.get(), it.fee.get())
                }
                other => format!("{other:?}"),
            };
            format!("{client}: {what}")
        };
        let reports = std::mem::take(&mut self.reports).into_iter();
        reports.filter(|(_, it)| it.kind != ReportKind::Product.code()).map(words).collect()
    }

    /// Enters an order, and returns its reports as [`Self::heard`] does.
    pub(crate) fn try_order(&mut self, client: u8, order: NewOrder) -> Vec<String> {
        self.heard();
        self.enter(client, order);
        self.heard()
    }
}

/// Busts a trade of 10 between the firms' default accounts, of which the first firm is the buyer.
pub(crate) fn bust(draft: &mut Draft, trade: u64) -> &mut Draft {
    let side = |id: u8| BustSide {
        session: SessionUuid([id; 16]),
        key_id: id.into(),
        account: Account(10 * u32::from(id)),
        firm: FirmId(id.into()),
        ..zeroed()
    };
    draft.bust(
        TrdMatchId(trade),
        &BustEntry { qty: Qty(10), symbol: SYMBOL, ..zeroed() },
        &FIRMS.map(side),
        None,
    )
}
