//! Reads keys, tokens and certificates from the files that the configuration names.

use super::path_expansion::Origin;
use gavel_api::tls::{Identity, ServerTls};
use gavel_config::{AdminUser, ConfigError, parse_keys};
use gavel_contract::SessionKey;
use gavel_io::ed25519_auth;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

const TOKEN_CHARS: std::ops::RangeInclusive<usize> = 16..=4_096;

/// Reads the clients' key file for a reload. It may be empty: the last key can be withdrawn too.
pub(crate) fn read_keys(path: &Path) -> Result<Vec<SessionKey>, ConfigError> {
    let text = Origin::flag("sessions.keys").text(path)?;
    parse_keys(&path.display().to_string(), &text, ed25519_auth::is_public_key)
}

/// Loads the TLS files. `keys` are the configuration keys of the certificate, the private key and
/// the client CA, for error messages.
pub(crate) fn read_tls(
    identity: Option<&(PathBuf, PathBuf)>,
    client_ca: Option<&Path>,
    keys: &[Origin<'_>; 3],
) -> Result<Option<ServerTls>, ConfigError> {
    let Some((certificate, private_key)) = identity else { return Ok(None) };
    let chain_pem = read_file(&keys[0], certificate)?.1;
    let key_pem = read_secret(&keys[1], private_key)?;
    let ca = client_ca.map(|path| read_file(&keys[2], path)).transpose()?.map(|(_, pem)| pem);
    let tls = ServerTls::new(&Identity { chain_pem, key_pem }, ca.as_deref());
    tls.map(Some).map_err(|(file, why)| {
        keys[file as usize].refuse(&format!("cannot be used: {why}"), "Correct the file")
    })
}

/// For `--check`: refuses a certificate that is expired or not yet valid. A start and a reload
/// accept such a certificate, because trading and the withdrawal of credentials must go on.
pub(crate) fn check_dates(tls: Option<&ServerTls>, key: &Origin<'_>) -> Result<(), ConfigError> {
    let why = tls.and_then(ServerTls::out_of_date);
    why.map_or(Ok(()), |why| Err(key.refuse(&format!("cannot be used: {why}"), "Renew it")))
}

/// Each user's token; `None` for a user with a client certificate.
pub(crate) fn read_tokens(
    users: &[AdminUser],
    key: &Origin<'_>,
) -> Result<Vec<Option<String>>, ConfigError> {
    let mut tokens = Vec::new();
    for user in users {
        let fix = "Make one with `openssl rand -hex 32`";
        let refuse = |what: &str| key.refuse(&format!("gives {:?} {what}", user.name), fix);
        let text = user.token_file.as_ref().map(|path| read_secret(key, path)).transpose()?;
        let token = text.map(|text| text.trim().to_owned());
        if let Some(text) = &token {
            if !TOKEN_CHARS.contains(&text.len()) || !text.bytes().all(|b| b.is_ascii_graphic()) {
                let (least, most) = TOKEN_CHARS.into_inner();
                let what =
                    format!("a token that is not one word of {least} to {most} ASCII characters");
                return Err(refuse(&what));
            }
            if tokens.contains(&token) {
                return Err(refuse("the token of another user"));
            }
        }
        tokens.push(token);
    }
    Ok(tokens)
}

pub(crate) fn read_file(
    key: &Origin<'_>,
    written: &Path,
) -> Result<(PathBuf, String), ConfigError> {
    let path = key.path(written, &mut Vec::new())?;
    key.text(&path).map(|text| (path, text))
}

/// Reads a secret, refusing a file that is open to all users. Group access is allowed, because
/// systemd credentials and Prometheus need it.
pub(crate) fn read_secret(key: &Origin<'_>, written: &Path) -> Result<String, ConfigError> {
    let (path, text) = read_file(key, written)?;
    if path.metadata().is_ok_and(|file| file.permissions().mode() & 0o006 != 0) {
        let what = format!("names {}, a secret that is open to every user", path.display());
        return Err(key.refuse(&what, "Run chmod 600 on it"));
    }
    Ok(text)
}
