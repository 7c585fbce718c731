//! Pulls from a registry, by the OCI distribution protocol.

use std::io::Read;

use crate::auth::authorization;
use crate::credentials::Credentials;
use crate::digest::Digest;
use crate::http::{Answer, Client, is_loopback, parse_url};
use crate::manifest::{self, Descriptor, Document};
use crate::name::{DEFAULT_REGISTRY, Name};
use crate::source::{Blob, Found, Source};

const MANIFESTS: &str = "application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json, \
    application/vnd.docker.distribution.manifest.list.v2+json, application/vnd.docker.distribution.manifest.v2+json";

pub(crate) struct Registry {
    name: Name,
    /// The address of the repository.
    base: String,
    client: Client,
    authorization: Option<String>,
    /// What has gone wrong in the last attempt to log in.
    login_problems: Vec<String>,
}

impl Registry {
    /// As in Docker, a registry on loopback needs no TLS.
    pub(crate) fn new(name: Name) -> Result<Self, String> {
        let host = if name.registry == DEFAULT_REGISTRY { "registry-1.docker.io" } else { &name.registry };
        let client = Client::new(&name.registry)?;
        let is_local = is_loopback(&parse_url(&format!("http://{host}/"))?);
        let is_plain = name.is_plain_http || is_local && !client.has_tls(host)?;
        let base = format!("{}://{host}/v2/{}", if is_plain { "http" } else { "https" }, name.repository);
        Ok(Self { name, base, client, authorization: None, login_problems: Vec::new() })
    }

    fn get(&mut self, path: &str, headers: &[(&str, &str)]) -> Result<Answer, String> {
        let answer = self.send(path, headers);
        answer.map_err(|why| [&[why], &self.login_problems[..]].concat().join("; "))
    }

    /// A token may expire at any time, so each request can lead to a new one.
    fn send(&mut self, path: &str, headers: &[(&str, &str)]) -> Result<Answer, String> {
        let url = format!("{}/{path}", self.base);
        let mut answer = self.client.send(&url, headers, (self.authorization.as_deref(), &[]))?;
        if let Some(challenge) =
            answer.header("WWW-Authenticate").filter(|_| answer.status() == 401 && answer.is_direct)
        {
            let mut credentials = Credentials::find(&self.name);
            self.authorization = authorization(&self.client, &self.name, challenge, &mut credentials)?;
            self.login_problems = credentials.problems;
            if self.authorization.is_some() {
                answer = self.client.send(&url, headers, (self.authorization.as_deref(), &[]))?;
            }
        }
        let Name { registry, repository, .. } = &self.name;
        let status = answer.response.status();
        if matches!(status.as_u16(), 200 | 206) {
            return Ok(answer);
        }
        // The answer of another host may repeat its signed address.
        let said = if answer.is_direct { answer.explanation() } else { String::new() };
        match status.as_u16() {
            401 | 403 => Err(format!(
                "{registry} refuses access to {repository}{said}; check the name, or run `docker login {registry}`"
            )),
            404 if path.starts_with("manifests/") => {
                Err(format!("there is no image {}; check its name and its tag{said}", self.name))
            }
            _ => Err(format!("{registry} answers {status} for {path}{said}")),
        }
    }

    fn manifest(&mut self, reference: &str) -> Result<Vec<u8>, String> {
        self.get(&format!("manifests/{reference}"), &[("Accept", MANIFESTS)])?.bytes()
    }
}

impl Source for Registry {
    fn find(&mut self) -> Result<Found, String> {
        let bytes = self.manifest(&self.name.reference())?;
        let digest = Digest::of(&bytes);
        self.name.digest.iter().try_for_each(|wanted| wanted.check(&digest, "its manifest"))?;
        let document: Document = manifest::parse(&bytes, "its manifest")?;
        let manifest = document.select(&mut |digest| self.manifest(&digest.to_string()))?;
        let config = self.get(&format!("blobs/{}", manifest.config.digest), &[])?.bytes()?;
        manifest.config.digest.check(&Digest::of(&config), "its configuration")?;
        let blob =
            |it: Descriptor| Blob { path: format!("blobs/{}", it.digest), digest: Some(it.digest), size: it.size };
        Ok(Found { config, manifest: Some(digest), layers: manifest.layers.into_iter().map(blob).collect() })
    }

    fn open(&mut self, blob: &Blob, offset: u64) -> Result<(Box<dyn Read>, u64), String> {
        let range = format!("bytes={offset}-");
        let answer = self.get(&blob.path, &[("Range", range.as_str())][..usize::from(offset > 0)])?;
        let start = if answer.status() == 206 { offset } else { 0 };
        Ok((Box::new(answer.body()), start))
    }

    fn is_remote(&self) -> bool {
        true
    }
}
