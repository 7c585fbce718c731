//! The names of images, such as `postgres:15` or `ghcr.io/team/api@sha256:…`.

use std::fmt;

use crate::digest::Digest;

/// The registry of a name that has none.
pub(crate) const DEFAULT_REGISTRY: &str = "docker.io";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Name {
    /// The host of the registry, with its port.
    pub(crate) registry: String,
    pub(crate) repository: String,
    pub(crate) tag: Option<String>,
    pub(crate) digest: Option<Digest>,
    /// Whether it was written with `http://`.
    pub(crate) is_plain_http: bool,
}

fn consists_of(text: &str, others: &str) -> bool {
    !text.is_empty() && text.len() < 256 && text.chars().all(|it| it.is_ascii_alphanumeric() || others.contains(it))
}

impl Name {
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let plain = text.strip_prefix("http://");
        let rest = plain.or(text.strip_prefix("https://")).or(text.strip_prefix("docker://")).unwrap_or(text);
        let (registry, rest) = match rest.split_once('/') {
            Some((host, rest)) if host.contains(['.', ':']) || host == "localhost" => (host, rest),
            _ => (DEFAULT_REGISTRY, rest),
        };
        if registry.contains('@') {
            return Err("the name of an image must not contain credentials; use `docker login`".to_owned());
        }
        let (rest, digest) = rest.split_once('@').map_or((rest, None), |(rest, digest)| (rest, Some(digest)));
        let (path, tag) = rest.split_once(':').map_or((rest, None), |(path, tag)| (path, Some(tag)));
        let is_part = |part: &str| consists_of(part, "._-") && part.starts_with(char::is_alphanumeric);
        if !consists_of(registry, ".-:[]")
            || !path.split('/').all(is_part)
            || tag.is_some_and(|it| !consists_of(it, "._-"))
        {
            return Err(format!("{text:.200?} is not the name of an image; write one such as \"postgres:15\""));
        }
        let registry = if registry == "index.docker.io" { DEFAULT_REGISTRY } else { registry };
        let is_official = registry == DEFAULT_REGISTRY && !path.contains('/');
        Ok(Self {
            registry: registry.to_owned(),
            repository: format!("{}{path}", if is_official { "library/" } else { "" }),
            tag: tag.map(str::to_owned),
            digest: digest.map(|digest| digest.to_owned().try_into()).transpose()?,
            is_plain_http: plain.is_some(),
        })
    }

    pub(crate) fn has_repository_of(&self, other: &Self) -> bool {
        self.registry == other.registry && self.repository == other.repository
    }

    /// Its digest, or else its tag.
    pub(crate) fn reference(&self) -> String {
        self.digest.as_ref().map_or_else(|| self.tag.as_deref().unwrap_or("latest").to_owned(), Digest::to_string)
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let separator = if self.digest.is_some() { '@' } else { ':' };
        write!(f, "{}/{}{separator}{}", self.registry, self.repository, self.reference())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_get_their_defaults() {
        let full = |text: &str| Name::parse(text).map(|name| name.to_string());
        assert_eq!(full("redis").unwrap(), "docker.io/library/redis:latest");
        assert_eq!(full("team/api:1.2").unwrap(), "docker.io/team/api:1.2");
        assert_eq!(full("localhost:5000/a/b:c").unwrap(), "localhost:5000/a/b:c");
        for wrong in ["", "a b", "a/../b", "-x", "a:", "a@sha256:12", "a?b", "user:secret@host/a"] {
            assert!(full(wrong).is_err_and(|why| !why.contains("secret")), "{wrong}");
        }
    }
}
