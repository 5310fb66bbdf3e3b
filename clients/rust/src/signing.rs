//! Signs administrative requests according to RFC 9421. See `docs/reference/signed-requests.md`.

use std::path::Path;
use std::time::UNIX_EPOCH;

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair};
use base64::prelude::{BASE64_STANDARD as BASE64, Engine};
use uuid::Uuid;

use crate::caller::Call;
use crate::{Error, ErrorCode, Result};

pub(crate) struct RequestSigner {
    certificate: Vec<u8>,
    key: EcdsaKeyPair,
}

impl RequestSigner {
    pub fn new(folder: &Path) -> Result<Self> {
        Self::load(folder).ok_or_else(|| {
            let message =
                format!("operator: {} must have client.crt and a client.key on P-256", folder.display());
            Error::new(ErrorCode::ConfigInvalid, message)
        })
    }

    fn load(folder: &Path) -> Option<Self> {
        let pkcs8 = first_pem_block(&folder.join("client.key"))?;
        let key = EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &pkcs8).ok()?;
        Some(Self { certificate: first_pem_block(&folder.join("client.crt"))?, key })
    }

    /// Returns a signed copy of the call. The signature is valid for one attempt and expires after a
    /// minute.
    pub fn sign(&self, call: &Call, cluster: &str) -> Result<Call> {
        let (path, query) = call.path.split_once('?').unwrap_or((&call.path, ""));
        let mut fields = vec![
            ("@method", call.method.to_string()),
            ("@path", path.to_owned()),
            ("@query", format!("?{query}")),
            ("content-type", "application/json".to_owned()),
            ("content-digest", format!("sha-256=:{}:", digest(call.body.as_deref().unwrap_or_default()))),
            ("themis-cluster", cluster.to_owned()),
        ];
        let names: Vec<String> = fields.iter().map(|(name, _)| format!("\"{name}\"")).collect();
        let now = UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
        let parameters = format!(
            r#"({});created={now};expires={};nonce="{}";keyid="{}";tag="themis-operation""#,
            names.join(" "),
            now + 60,
            Uuid::new_v4(),
            digest(&self.certificate),
        );
        fields.push(("@signature-params", parameters.clone()));
        let lines: Vec<String> = fields.iter().map(|(name, value)| format!("\"{name}\": {value}")).collect();
        let signature = self.key.sign(&SystemRandom::new(), lines.join("\n").as_bytes()).map_err(|_| {
            Error::new(ErrorCode::Internal, "cannot sign: the system random number generator failed")
        })?;

        let mut signed = call.clone();
        signed.headers.extend(fields.into_iter().filter(|(name, _)| !name.starts_with('@')));
        signed.headers.extend([
            ("themis-operator-certificate", format!(":{}:", BASE64.encode(&self.certificate))),
            ("signature-input", format!("operator={parameters}")),
            ("signature", format!("operator=:{}:", BASE64.encode(signature))),
        ]);
        Ok(signed)
    }
}

fn digest(bytes: &[u8]) -> String {
    BASE64.encode(aws_lc_rs::digest::digest(&aws_lc_rs::digest::SHA256, bytes))
}

fn first_pem_block(path: &Path) -> Option<Vec<u8>> {
    let text = std::fs::read_to_string(path).ok()?;
    BASE64.decode(text.split("-----").nth(2)?.split_whitespace().collect::<String>()).ok()
}
