//! Sends requests to registries, with redirects, proxies and a bounded number of retries.

use std::io::ErrorKind::{BrokenPipe, ConnectionReset, UnexpectedEof};
use std::io::{self, Read};
use std::time::{Duration, Instant};

use seedstorm_base::time::Span;
use serde_json::Value;
use ureq::http::{Response, Uri};
use ureq::unversioned::resolver::DefaultResolver;
use ureq::unversioned::transport::{ConnectProxyConnector, Connector, TcpConnector};
use ureq::{Agent, Body};

use crate::manifest::LARGEST;
use crate::tls::{self, Tls};
use crate::{output, progress};

/// How often a request is sent, and how many redirects it follows.
pub(crate) const ATTEMPTS: u32 = 5;
const MOST_REDIRECTS: u32 = 8;
/// The first and the longest time before another attempt.
const PAUSES: [Duration; 2] = [Duration::from_millis(200), Duration::from_secs(30)];
/// How long a registry may be silent, unless this variable says otherwise.
const TIMEOUT: (&str, Span) = ("SEEDSTORM_REGISTRY_TIMEOUT", Span::secs(20));

/// The kind of error for a body that arrives at less than 1 kB per second, after a start of three timeouts.
pub(crate) const TOO_SLOW: io::ErrorKind = io::ErrorKind::QuotaExceeded;

pub(crate) fn timeout() -> Duration {
    Duration::from_nanos(std::env::var(TIMEOUT.0).ok().and_then(|text| text.parse().ok()).unwrap_or(TIMEOUT.1).0)
}

/// A body, and the instant at which it is too slow unless more of it has arrived.
struct Paced<R>(R, Instant);

impl<R: Read> Read for Paced<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.0.read(buffer)?;
        self.1 += Duration::from_millis(count as u64);
        let too_slow = || io::Error::new(TOO_SLOW, "the registry sends less than 1 kB per second; try again later");
        if Instant::now() > self.1 { Err(too_slow()) } else { Ok(count) }
    }
}

pub(crate) struct Client(Agent);

/// A response, and whether it comes from the host that was asked.
pub(crate) struct Answer {
    pub(crate) response: Response<Body>,
    pub(crate) is_direct: bool,
}

impl Answer {
    pub(crate) fn status(&self) -> u16 {
        self.response.status().as_u16()
    }

    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.response.headers().get(name)?.to_str().ok()
    }

    pub(crate) fn body(self) -> impl Read {
        Paced(self.response.into_body().into_reader(), Instant::now() + timeout() * 3)
    }

    /// The server's explanation of an error, in parentheses after a space. It is empty if there is none.
    pub(crate) fn explanation(self) -> String {
        let is_text = self.header("Content-Type").is_some_and(|kind| kind.starts_with("text/plain"));
        let bytes = self.bytes().unwrap_or_default();
        let text = match serde_json::from_slice::<Value>(&bytes) {
            Ok(document) => {
                let errors = document["errors"].as_array().into_iter().flatten().map(|error| &error["message"]);
                let messages = errors.chain([&document["message"], &document["details"]]).filter_map(Value::as_str);
                messages.collect::<Vec<_>>().join("\n")
            }
            Err(_) if is_text => String::from_utf8_lossy(&bytes).into_owned(),
            Err(_) => String::new(),
        };
        let lines = output::lines(&text);
        if lines.is_empty() { String::new() } else { format!(" (it says: {})", output::last(&lines)) }
    }

    pub(crate) fn bytes(self) -> Result<Vec<u8>, String> {
        let mut bytes = Vec::new();
        let read = self.body().take(LARGEST).read_to_end(&mut bytes);
        read.map(|_| bytes).map_err(|error| format!("the registry has not finished its answer: {error}"))
    }
}

pub(crate) fn is_loopback(uri: &Uri) -> bool {
    tls::is_loopback_host(uri.host().unwrap_or_default())
}

pub(crate) fn parse_url(url: &str) -> Result<Uri, String> {
    let uri =
        url.parse::<Uri>().ok().filter(|it| matches!(it.scheme_str(), Some("http" | "https")) && it.host().is_some());
    uri.ok_or_else(|| "the registry refers to an address that is not valid".to_owned())
}

/// The host and the port. The rest of an address may be a secret.
fn host_of(uri: &Uri) -> String {
    format!("{}{}", uri.host().unwrap_or_default(), uri.port().map(|port| format!(":{port}")).unwrap_or_default())
}

fn unreachable(host: &str, error: &ureq::Error) -> String {
    let directory = format!("~/.docker/certs.d/{host}");
    match tls::cause_of(error) {
        Some(rustls::Error::InvalidCertificate(rustls::CertificateError::UnknownIssuer)) => format!(
            "the certificate of {host} is not trusted; save that of its authority as {directory}/ca.crt, or name the \
             file in SSL_CERT_FILE"
        ),
        Some(rustls::Error::InvalidCertificate(why)) => format!("the certificate of {host} is not valid: {why}"),
        Some(rustls::Error::AlertReceived(alert)) => format!(
            "{host} refuses the TLS connection ({alert:?}); if it needs a client certificate, put client.cert and \
             client.key into {directory}"
        ),
        _ => format!("{host} cannot be reached: {error}"),
    }
}

impl Client {
    pub(crate) fn new(registry: &str) -> Result<Self, String> {
        let timeout = Some(timeout());
        let config = Agent::config_builder().http_status_as_error(false).max_redirects(0).user_agent("seedstorm");
        let config = config.timeout_resolve(timeout).timeout_connect(timeout);
        let config = config.timeout_per_read(timeout).timeout_per_write(timeout).build();
        let plain = ().chain(ConnectProxyConnector::default()).chain(TcpConnector::default());
        Ok(Self(Agent::with_parts(config, plain.chain(Tls::for_registry(registry)?), DefaultResolver::default())))
    }

    /// Whether a registry speaks TLS. If so, it answers a plain request with 400, or with something that is not HTTP.
    pub(crate) fn has_tls(&self, host: &str) -> Result<bool, String> {
        match self.once(&parse_url(&format!("http://{host}/v2/"))?, &[], &[]) {
            Ok(response) if response.status() != 400 => return Ok(false),
            Err(ureq::Error::Timeout(_)) => return Ok(false),
            _ => {}
        }
        Ok(match self.once(&parse_url(&format!("https://{host}/v2/"))?, &[], &[]) {
            Ok(_) => true,
            Err(error) => tls::cause_of(&error).is_some_and(|it| !matches!(it, rustls::Error::InvalidMessage(_))),
        })
    }

    /// Sends a GET, or a POST if there is a form. Only the first host gets `authorization` and the form.
    pub(crate) fn send(
        &self,
        url: &str,
        headers: &[(&str, &str)],
        (authorization, form): (Option<&str>, &[(&str, &str)]),
    ) -> Result<Answer, String> {
        let first = parse_url(url)?;
        let mut uri = first.clone();
        for redirects in 0..=MOST_REDIRECTS {
            let is_direct = (uri.scheme(), uri.authority()) == (first.scheme(), first.authority());
            let secret = authorization.filter(|_| is_direct).map(|value| ("Authorization", value));
            let headers: Vec<(&str, &str)> = headers.iter().copied().chain(secret).collect();
            let answer =
                Answer { response: self.retry(&uri, &headers, if redirects == 0 { form } else { &[] })?, is_direct };
            let Some(location) = answer.header("Location").filter(|_| answer.response.status().is_redirection()) else {
                return Ok(answer);
            };
            let origin = format!("{}://{}", uri.scheme_str().unwrap_or_default(), host_of(&uri));
            uri = parse_url(&if location.starts_with('/') { origin + location } else { location.to_owned() })?;
        }
        Err(format!("{} redirects more than {MOST_REDIRECTS} times", host_of(&first)))
    }

    fn retry(&self, uri: &Uri, headers: &[(&str, &str)], form: &[(&str, &str)]) -> Result<Response<Body>, String> {
        let (host, mut attempt) = (host_of(uri), 0);
        loop {
            attempt += 1;
            let mut explanation = String::new();
            let (why, wanted) = match self.once(uri, headers, form) {
                Ok(response) if [429, 500, 502, 503, 504].contains(&response.status().as_u16()) => {
                    let seconds = response.headers().get("Retry-After").and_then(|it| it.to_str().ok()?.parse().ok());
                    let why = format!("{host} answers {}", response.status());
                    if attempt == ATTEMPTS {
                        explanation = Answer { response, is_direct: true }.explanation();
                    }
                    (why, seconds.map(Duration::from_secs))
                }
                Ok(response) => return Ok(response),
                Err(ureq::Error::Timeout(_)) => (format!("{host} does not answer in time"), None),
                Err(ureq::Error::Io(error)) if matches!(error.kind(), ConnectionReset | UnexpectedEof | BrokenPipe) => {
                    (format!("{host} has closed the connection"), None)
                }
                Err(error) => return Err(unreachable(&host, &error)),
            };
            if attempt == ATTEMPTS {
                return Err(format!("{why}, even after {ATTEMPTS} attempts{explanation}; try again later"));
            }
            progress::report(&format!("{why}; trying again"));
            std::thread::sleep(wanted.unwrap_or(PAUSES[0] * (1 << attempt) / 2).min(PAUSES[1]));
        }
    }

    fn once(&self, uri: &Uri, headers: &[(&str, &str)], form: &[(&str, &str)]) -> Result<Response<Body>, ureq::Error> {
        let proxy = self.0.config().proxy().filter(|_| !is_loopback(uri)).cloned();
        if !form.is_empty() {
            return self.0.post(uri).config().proxy(proxy).build().send_form(form.iter().copied());
        }
        let request = self.0.get(uri).config().proxy(proxy).build();
        headers.iter().fold(request, |request, (name, value)| request.header(*name, *value)).call()
    }
}
