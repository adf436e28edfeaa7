//! Makes the measured symbol a funded one, whose accounts can pay for every order.

use gavel_book::Book;
use gavel_contract::{Amendment, BookPlan, Discard, Ledger, VenueMachine};
use gavel_types::{
    Account, Asset, AssetId, Fees, Funding, Product, Stamp, Transfer, TransferKind, TransferResult,
    VenueLimits,
};

const DEPOSIT: i128 = 10_i128.pow(24);

/// A new book. With `accounts`, each of them has three assets, and the symbol trades two.
pub(super) fn book(plan: &BookPlan, accounts: u32) -> Book {
    if accounts == 0 {
        return Book::new(plan);
    }
    let balances_max = (3 * accounts + 3).next_power_of_two().max(VenueLimits::BALANCES_MAX);
    let mut book = Book::new(&BookPlan { balances_max, ..plan.clone() });
    let assets @ [base, quote, _] = [(1, "BASE", 8), (2, "QUOTE", 9), (3, "OTHER", 18)]
        .map(|(id, name, decimals)| Asset::new(AssetId(id), name, decimals));
    let mut product = Product::default();
    let fees = Fees { maker: 1_000_000, taker: 2_000_000, auction: 0 };
    product.contract.funding = Funding { base, quote, fees, reserved: 0 };
    let specify =
        Amendment::Specify { definition: plan.symbols[0].definition(), product, cancels: false };
    for amendment in assets.map(Amendment::Asset).into_iter().chain([specify]) {
        assert_eq!(book.check_amendment(&amendment, &mut <_>::default()), Ok(()));
        _ = book.amend(Stamp::default(), &amendment, &mut Discard);
    }
    let balances = (1..=accounts).flat_map(|id| assets.map(|asset| (Account(id), asset)));
    for (number, (account, asset)) in (1..).zip(balances) {
        let deposit = Transfer::new(TransferKind::Deposit, "bench", account, DEPOSIT, &asset);
        assert_eq!(book.transfer(&Transfer { number, ..deposit }).result, TransferResult::Done);
    }
    book
}
