use super::*;
use proptest::collection::vec as list;
use proptest::prelude::*;

type Items = Vec<(usize, Vec<u8>)>;

/// The format, a byte at a time.
fn pack_naively(items: &Items) -> Vec<u8> {
    let mut out = Vec::new();
    let mut kinds = vec![(&[][..], Vec::new()); KINDS];
    let parts = items.iter().flat_map(|(kind, it)| (*kind..).zip(it.chunks(ITEM_BYTES_MAX)));
    for (id, item) in parts.map(|(kind, item)| (kind % KINDS, item)) {
        let (template, offsets) = &mut kinds[id];
        let is_new = |at: &usize| template.get(*at) != item.get(*at) && !offsets.contains(at);
        let more: Vec<usize> = (0..item.len()).filter(is_new).collect();
        let before = out.len();
        let least = (offsets.len() + 2 * more.len()).max(16);
        if template.len() != item.len() || item.len() < least {
            out.extend([id as u8 + MORE, 0, item.len() as u8].iter().chain(item));
            *template = item;
            *offsets = Vec::new();
        } else if more.is_empty() {
            out.push(id as u8);
        } else {
            out.extend([id as u8 + MORE, more.len() as u8]);
            out.extend(more.iter().map(|at| *at as u8));
            offsets.extend(more);
            offsets.sort_unstable();
        }
        out.extend(offsets.iter().map(|at| item[*at]));
        assert!(out.len() - before <= item.len() + GROWTH_BYTES_MAX);
    }
    out
}

/// Runs of similar items.
fn items() -> impl Strategy<Value = Items> {
    let lengths = proptest::sample::select(vec![3_usize, 16, 17, 127, 128, 255, 300]);
    let changes = list(list(any::<(usize, u8)>(), 0..4), 1..8);
    list((126..130_usize, lengths, 0..2_u8, changes), 1..12).prop_map(|runs| {
        let mut items = Vec::new();
        for (kind, bytes, fill, run) in runs {
            for changes in run {
                let mut item = vec![fill; bytes];
                changes.into_iter().for_each(|(at, byte)| item[at % bytes] = byte);
                items.push((kind, item));
            }
        }
        items
    })
}

proptest! {
    #[test]
    fn packing_equals_its_naive_twin_and_is_undone(items in items(), flip in any::<usize>()) {
        let mut packer = Packer::new(0);
        let mut packed = pack_naively(&items);
        for isa in Isa::supported() {
            packer.isa = isa;
            packer.clear();
            items.iter().for_each(|(kind, item)| packer.put(*kind, item));
            prop_assert_eq!(packer.packed(), &packed);
        }
        let mut unpacker = Unpacker::default();
        let whole: Vec<u8> = items.into_iter().flat_map(|(_, item)| item).collect();
        let mut raw = vec![0xA5; whole.len()];
        prop_assert!(unpacker.unpack(&packed, &mut raw).is_some() && raw == whole);
        prop_assert!(unpacker.unpack(&packed, &mut raw[1..]).is_none());
        let at = flip / 8 % packed.len();
        prop_assert!(unpacker.unpack(&packed[..at], &mut raw).is_none());
        packed[at] ^= 1_u8 << (flip % 8);
        let _ = unpacker.unpack(&packed, &mut raw);
    }
}

#[test]
fn an_unknown_kind_and_offsets_beyond_an_item_are_refused() {
    let unpack = |second: &[u8]| {
        let packed = [&[MORE, 0, 2, 7, 8], second].concat();
        let mut raw = [0; 4];
        Unpacker::default().unpack(&packed, &mut raw).map(|()| raw)
    };
    assert_eq!(unpack(&[MORE, 1, 1, 9]), Some([7, 8, 7, 9]));
    for bad in [&[1][..], &[MORE + 1, 1, 1, 9], &[MORE, 1, 2, 9], &[MORE, 0, 2, 9]] {
        assert_eq!(unpack(bad), None, "{bad:?}");
    }
}
