//! Progress bars on standard error. They print nothing unless that is a terminal.

use indicatif::{ProgressBar, ProgressStyle};

/// A counter without a known total.
#[must_use]
pub fn count(what: &'static str) -> ProgressBar {
    let bar = ProgressBar::new_spinner();
    if let Ok(style) = ProgressStyle::with_template("{prefix:>8} {spinner} {human_pos}  {per_sec}")
    {
        bar.set_style(style);
    }
    bar.set_prefix(what);
    bar
}

/// A bar that counts to `total`.
#[must_use]
pub fn bar(total: u64, what: &'static str) -> ProgressBar {
    let bar = ProgressBar::new(total);
    let template = "{prefix:>8} {bar:40} {percent:>3}%  {human_pos}  {per_sec}  {msg}";
    if let Ok(style) = ProgressStyle::with_template(template) {
        bar.set_style(style.progress_chars("=> "));
    }
    bar.set_prefix(what);
    bar
}

/// Shows a spinner while `work` runs.
pub fn during<T>(what: &'static str, work: impl FnOnce() -> T) -> T {
    let spinner = ProgressBar::new_spinner().with_message(what);
    spinner.enable_steady_tick(std::time::Duration::from_millis(100));
    let done = work();
    spinner.finish_and_clear();
    done
}
