//! The flags by which a recovery says when its venue opens.

#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Opening {
    /// Start closed, which is the default: firms can log on, list and cancel, but nothing matches
    /// until `gavel venue open`.
    #[arg(long)]
    closed: bool,
    /// Trade from the first start on, even with orders that firms have cancelled since.
    #[arg(long, conflicts_with = "closed")]
    open: bool,
}

impl Opening {
    pub(crate) fn is_closed(&self) -> bool {
        !self.open
    }

    /// Tells the operator of a matching node what is still to do.
    pub(crate) fn print_next_step(&self) {
        if self.is_closed() {
            println!("Nothing matches until `gavel venue open`.");
        }
        println!(
            "Set lost freezes and kill switches again. `gavel venue open --dry-run` lists the \
             other steps."
        );
    }
}
