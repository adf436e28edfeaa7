//! The JSON documents of the API. Their doc comments become the OpenAPI descriptions.

mod archive;
mod bypass;
mod change;
mod directories;
mod feed;
mod finding;
mod fix;
mod market;
mod note;
mod query;
mod scalar;
mod status;
mod symbol;
mod symbol_move;
mod trades;
mod venue;
mod venue_file;
mod verification;

pub use archive::*;
pub use bypass::*;
pub use change::*;
pub use directories::*;
pub use feed::*;
pub use fix::*;
pub use market::*;
pub use note::*;
pub use query::*;
pub use scalar::*;
pub use status::*;
pub use symbol::*;
pub use symbol_move::*;
pub use trades::*;
pub use venue::*;
pub use venue_file::*;
pub use verification::*;
