//! Decides whether and how AF_XDP can serve the configured addresses on a network interface.
//!
//! | the configured interface is        | the XDP program runs                                    |
//! |------------------------------------|---------------------------------------------------------|
//! | a card                             | in its driver, if the driver accepts it                 |
//! | a card whose VLAN has the address  | in its driver too; it checks each frame's VLAN tags     |
//! | stacked: VLAN, bond, bridge, ...   | in generic mode; the kernel adds tags and picks a card  |
//!
//! Inputs -> outputs: a [`Redirect`] and the [`Host`] -> a [`Plan`], or a cause and its remedy.
//! Limits: [`TAGS_MAX`], [`QUEUES_MAX`].
//! Not here: system calls.

#[cfg(test)]
mod tests;

use super::interface_ioctls::Driver;
use super::netlink::{Interface, Tag};
use super::packet_headers::{DOT1Q, TAGS_MAX};
use super::{MTU_MAX, QUEUES_MAX, Redirect};
use std::net::Ipv4Addr;

/// The kinds of interface that get frames directly, not from another interface. "" is a real card.
const CARD_KINDS: [&str; 5] = ["", "veth", "tun", "netkit", "dsa"];

/// The network interfaces of a host, and what its kernel can do.
pub(super) struct Host<'a> {
    pub(super) interfaces: &'a [Interface],
    /// Returns the ethtool settings of the interface with this name.
    pub(super) driver: &'a dyn Fn(&str) -> Driver,
    /// True if a packet may span several frames of an AF_XDP socket (Linux 6.6).
    pub(super) has_multi_buffer: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Plan {
    pub(super) index: u32,
    /// True if the frames come from another interface. AF_XDP then works in generic mode only: a
    /// bond passes a native program on to its members, whose frames its sockets would refuse.
    pub(super) is_stacked: bool,
    pub(super) queues: usize,
    /// The MTU of the configured interface.
    pub(super) card_mtu: usize,
    /// The least MTU among the interface and the VLANs that have the node's IP addresses.
    pub(super) mtu: usize,
    pub(super) has_lro: bool,
    /// The VLAN tags, outermost first, of the TCP and UDP addresses; `None` for an absent address.
    pub(super) tags: [Option<Vec<Tag>>; 2],
    /// Why no traffic can arrive for now, and the remedy. The program stays attached meanwhile.
    pub(super) obstacle: Option<String>,
}

impl Plan {
    /// A message that the driver of interface `name` refused the XDP program, with a remedy chosen
    /// from the kernel's `reason` or else the card's settings. `None` if the driver has no XDP.
    pub(super) fn drawback(&self, name: &str, reason: &str) -> Option<String> {
        let names = |word| reason.to_lowercase().contains(word);
        if names("does not support xdp in native mode") {
            return None;
        }
        let queues = format!("ethtool -L {name}");
        let lro = format!("ethtool -K {name} lro off");
        let remedy = match () {
            () if names("queue") => queues,
            () if names("lro") => lro,
            () if names("mtu") || self.card_mtu > MTU_MAX => {
                format!("ip link set {name} mtu {MTU_MAX}")
            }
            () if self.has_lro => lro,
            () => queues,
        };
        // Remove full stops: readers split the message into cause and remedy at the first one.
        let reason = reason.trim_end_matches('.').replace(". ", "; ");
        Some(format!(
            "the driver of {name} refused the XDP program: {reason}. Try `{remedy}` or see `dmesg`, \
             then restart the loader"
        ))
    }
}

impl Host<'_> {
    /// Plans how to serve the addresses of `redirect` on the interface with this index.
    pub(super) fn plan(&self, redirect: &Redirect, index: u32) -> Result<Plan, String> {
        let named = self.find(index).ok_or("it has just been removed. See `ip link`")?;
        if !named.is_ethernet {
            return Err("it is not an Ethernet interface. Name a card, a VLAN or a bond".into());
        }
        let addresses = [redirect.tcp, redirect.udp].map(|to| to.map(|to| *to.ip()));
        let holders = addresses.map(|address| self.holder(address?, named));
        let master = named.master.and_then(|index| self.find(index));
        if let Some(master) = master.filter(|master| master.kind != "vrf") {
            let mut others = holders.into_iter().flatten().filter(|it| it.index != index);
            let better = &others.find(|it| it.is_ethernet).unwrap_or(master).name;
            return Err(format!("it is a member of {}. Name {better} in its place", master.name));
        }
        let driver = (self.driver)(&named.name);
        let is_stacked = self.is_stacked(named);
        let mut plan = Plan {
            index,
            is_stacked,
            queues: queues(named, driver, is_stacked)?,
            card_mtu: named.mtu,
            mtu: named.mtu,
            has_lro: driver.has_lro,
            tags: [None, None],
            obstacle: down(named),
        };
        for (nth, (address, holder)) in addresses.into_iter().zip(holders).enumerate() {
            let Some(address) = address else { continue };
            let Some(holder) = holder else {
                plan.obstacle.get_or_insert_with(|| {
                    format!("no interface has {address}. Add the address to {}", named.name)
                });
                continue;
            };
            plan.tags[nth] = Some(self.tags(address, holder, named, driver)?);
            if holder.tag.is_some() {
                plan.mtu = plan.mtu.min(holder.mtu);
                plan.obstacle = plan.obstacle.or_else(|| down(holder));
            }
        }
        if redirect.tcp.is_some() && !self.has_multi_buffer {
            self.refuse_merging(named)?;
        }
        Ok(plan)
    }

    fn find(&self, index: u32) -> Option<&Interface> {
        self.interfaces.iter().find(|it| it.index == index)
    }

    /// The interface that has `address`. If several have it, `named` is preferred.
    fn holder(&self, address: Ipv4Addr, named: &Interface) -> Option<&Interface> {
        let holders = self.interfaces.iter().filter(|it| it.addresses.contains(&address));
        holders.min_by_key(|it| it.index != named.index)
    }

    fn is_stacked(&self, interface: &Interface) -> bool {
        !CARD_KINDS.contains(&interface.kind.as_str()) || self.below(interface).next().is_some()
    }

    /// The interfaces from which `upper` gets its frames: its parent, or its members.
    fn below(&self, upper: &Interface) -> impl Iterator<Item = &Interface> {
        // The parent of a veth is its other end.
        let parent = upper.parent.filter(|_| !CARD_KINDS.contains(&upper.kind.as_str()));
        let master = Some(upper.index);
        let all = self.interfaces.iter();
        all.filter(move |it| it.master == master || Some(it.index) == parent)
    }

    /// The VLAN tags of frames for `address` as they arrive at the interface `named`. `holder` is
    /// the interface that has the address.
    fn tags(
        &self,
        address: Ipv4Addr,
        holder: &Interface,
        named: &Interface,
        driver: Driver,
    ) -> Result<Vec<Tag>, String> {
        let upper = &holder.name;
        let card = &named.name;
        let offload = format!("`ethtool -K {card} rxvlan off`");
        if holder.is_loopback || matches!(holder.kind.as_str(), "dummy" | "vrf") {
            // Frames for a virtual interface's address may arrive anywhere, also on a VLAN.
            let is_vlan = |it: &&Interface| it.tag.is_some() && it.parent == Some(named.index);
            return match self.interfaces.iter().find(is_vlan).filter(|_| driver.strips_tags) {
                Some(Interface { name, .. }) => Err(format!(
                    "{address} is on {upper}, and frames of {name} reach XDP without their VLAN \
                     tag. Name the VLAN on which clients arrive, or run {offload}"
                )),
                None => Ok(Vec::new()),
            };
        }
        let mut tags = Vec::new();
        let mut at = holder;
        while at.index != named.index {
            let parent = at.parent.and_then(|index| self.find(index));
            match at.tag.zip(parent).filter(|_| tags.len() < TAGS_MAX && !self.is_stacked(named)) {
                Some((tag, parent)) => {
                    tags.insert(0, tag);
                    at = parent;
                }
                None => return Err(format!("{address} is on {upper}. Name {upper} in its place")),
            }
        }
        if driver.strips_tags && tags.first().is_some_and(|outer| outer.protocol == DOT1Q) {
            return Err(format!(
                "{address} is on {upper}, and the card removes VLAN tags before XDP sees them. \
                 Run {offload}, or name {upper} for the slower generic mode"
            ));
        }
        Ok(tags)
    }

    /// Fails if a card below `named` merges packets (GRO), which then exceed an AF_XDP frame.
    fn refuse_merging(&self, named: &Interface) -> Result<(), String> {
        let mut lower: Vec<_> = self.below(named).collect();
        let mut merging = Vec::new();
        // The kernel allows no cycle of interfaces, but the walk is bounded in any case.
        for _ in 0..self.interfaces.len() {
            let Some(next) = lower.pop() else { break };
            lower.extend(self.below(next));
            if !self.is_stacked(next) && (self.driver)(&next.name).has_gro {
                merging.push(next.name.as_str());
            }
        }
        if merging.is_empty() {
            return Ok(());
        }
        merging.sort_unstable();
        Err(format!(
            "TCP segments are merged (GRO) below it, and AF_XDP drops merged segments before \
             Linux 6.6. Run `ethtool -K CARD gro off` for {}",
            merging.join(", ")
        ))
    }
}

fn queues(named: &Interface, driver: Driver, is_stacked: bool) -> Result<usize, String> {
    // A bond reports no channels, and keeps the queue number that its member gave a frame.
    let queues = driver.channels.unwrap_or(if is_stacked { named.queues } else { 1 });
    if queues > QUEUES_MAX {
        return Err(format!(
            "it has {queues} receive queues, and at most {QUEUES_MAX} are supported. Lower them \
             with `ethtool -L {}`",
            named.name
        ));
    }
    Ok(queues)
}

fn down(Interface { name, is_up, .. }: &Interface) -> Option<String> {
    (!is_up).then(|| format!("{name} is down. Check its cable, and `ip link show {name}`"))
}
