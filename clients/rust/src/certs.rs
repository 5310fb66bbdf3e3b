//! Loads the client certificates that `themisdb secure` creates.

use std::path::Path;

use reqwest::{Certificate, ClientBuilder, Identity};

use crate::{Error, ErrorCode, Result};

/// Trusts the certificate authority in `root.crt`, and presents `client.crt` if it exists.
pub(crate) fn with_folder(builder: ClientBuilder, folder: &Path) -> Result<ClientBuilder> {
    let unusable = |error: reqwest::Error| {
        invalid(&format!("the files in {} cannot be used: {error}", folder.display()))
    };
    let root = Certificate::from_pem(&read(folder, "root.crt")?).map_err(unusable)?;
    let builder = builder.tls_certs_only([root]);
    if !folder.join("client.crt").exists() {
        return Ok(builder);
    }
    let pem = [read(folder, "client.key")?, read(folder, "client.crt")?].concat();
    Ok(builder.identity(Identity::from_pem(&pem).map_err(unusable)?))
}

fn read(folder: &Path, name: &str) -> Result<Vec<u8>> {
    let path = folder.join(name);
    std::fs::read(&path).map_err(|error| {
        let path = path.display();
        invalid(&format!("{path} cannot be read ({error}); `themis secure` creates this folder"))
    })
}

fn invalid(message: &str) -> Error {
    Error::new(ErrorCode::ConfigInvalid, format!("certs: {message}"))
}
