//! `gavel completions` and `gavel man`: shell completions and manual pages, from the help.
//!
//! Inputs -> outputs: the command lines of the packaged programs -> a script, or roff files.
//! Invariants: a script holds fixed words only; completing never asks a node for names.
//! Not here: where a package installs them (xtask).

use crate::args::Args;
use crate::outcome::Outcome;
use anyhow::{Context, Result};
use clap::{CommandFactory, ValueEnum};
use clap_complete::Shell;
use std::path::PathBuf;

/// Options of `gavel completions`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct CompletionsArgs {
    /// The shell that reads the script.
    shell: Shell,
    /// The program to complete.
    #[arg(long, value_enum, default_value = "gavel")]
    program: Program,
}

/// Options of `gavel man`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct ManArgs {
    /// Where the pages go, such as /usr/local/share/man/man1.
    dir: PathBuf,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Program {
    Gavel,
    Gaveld,
    GavelTune,
    GavelLoad,
}

impl Program {
    pub(crate) fn command(self) -> clap::Command {
        match self {
            Self::Gavel => Args::command(),
            Self::Gaveld => gavel_node::cli::command(),
            Self::GavelTune => gavel_tuning::cli::command(),
            Self::GavelLoad => gavel_load::command(),
        }
    }
}

/// Prints a completion script.
pub(crate) fn completions(args: &CompletionsArgs) -> Result<Outcome> {
    let mut command = args.program.command().mut_subcommands(without_hidden_verbs);
    let name = command.get_name().to_owned();
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut command, name, &mut script);
    // The generated bash script splits file names at spaces and inserts them unquoted. With that
    // code removed, bash completes file names itself, and quotes them.
    print!("{}", String::from_utf8(script)?.replace(r#"$(compgen -f "${cur}")"#, ""));
    Ok(Outcome::Success)
}

/// A noun such as `venue` without its hidden verbs, which clap would offer as completions.
fn without_hidden_verbs(noun: clap::Command) -> clap::Command {
    let verbs = noun.get_subcommands().filter(|verb| !verb.is_hide_set()).cloned();
    clap::Command::new(&*noun.get_name().to_owned().leak())
        .about(noun.get_about().cloned().unwrap_or_default())
        .args(noun.get_arguments())
        .groups(noun.get_groups())
        .subcommands(verbs.map(without_hidden_verbs))
}

/// Writes a page for every program and verb.
pub(crate) fn pages(ManArgs { dir }: &ManArgs) -> Result<Outcome> {
    let write = |program: &Program| clap_mangen::generate_to(program.command(), dir);
    std::fs::create_dir_all(dir)
        .and_then(|()| Program::value_variants().iter().try_for_each(write))
        .with_context(|| format!("cannot write manual pages to {}", dir.display()))?;
    Ok(Outcome::Success)
}
