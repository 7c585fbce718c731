//! Makes TLS connections that trust the certificates that Docker trusts.
//!
//! ureq's own TLS cannot be used: it refuses a server whose certificate is itself an authority, even a trusted one, and
//! `openssl req -x509` makes such certificates.

use std::io::{Read, Write};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{env, fmt, fs, io};

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WebPkiServerVerifier, verify_server_name};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{
    CertificateError, ClientConfig, ClientConnection, DigitallySignedStruct, RootCertStore, SignatureScheme,
    StreamOwned,
};
use ureq::unversioned::transport::{
    Buffers, ConnectionDetails, Connector, LazyBuffers, NextTimeout, Transport, TransportAdapter,
};

use crate::progress;

pub(crate) fn is_loopback_host(host: &str) -> bool {
    host == "localhost" || host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

/// The failure of TLS that is behind an error, if there is one.
pub(crate) fn cause_of(error: &ureq::Error) -> Option<&rustls::Error> {
    let ureq::Error::Io(error) = error else { return None };
    error.get_ref()?.downcast_ref()
}

/// The files that Docker and Podman have for a registry in their directories `certs.d`.
fn files_for(registry: &str) -> Vec<PathBuf> {
    let mut directories: Vec<PathBuf> = env::var_os("DOCKER_CONFIG").map(PathBuf::from).into_iter().collect();
    if let Some(config) = env::var_os("XDG_CONFIG_HOME") {
        directories.push(Path::new(&config).join("docker"));
    }
    if let Some(home) = env::var_os("HOME") {
        directories.extend([".docker", ".config/docker", ".config/containers"].map(|it| Path::new(&home).join(it)));
    }
    directories.extend(["/etc/docker", "/etc/containers"].map(PathBuf::from));
    let mut files = Vec::new();
    for directory in directories {
        let Ok(entries) = fs::read_dir(directory.join("certs.d").join(registry)) else { continue };
        let mut own: Vec<PathBuf> = entries.flatten().map(|it| it.path()).filter(|it| it.is_file()).collect();
        own.sort();
        files.extend(own);
    }
    files
}

fn read_certificates(file: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    let all = CertificateDer::pem_file_iter(file).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let all = all.map_err(|error| error.to_string())?;
    if all.is_empty() { Err("expected a certificate in PEM format".to_owned()) } else { Ok(all) }
}

#[derive(Debug)]
struct Verifier {
    standard: Arc<WebPkiServerVerifier>,
    trusted: Vec<CertificateDer<'static>>,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        // A registry on loopback needs no TLS at all, so, as in Docker, it may have any certificate.
        if is_loopback_host(&name.to_str()) {
            return Ok(ServerCertVerified::assertion());
        }
        match self.standard.verify_server_cert(certificate, intermediates, name, ocsp, now) {
            // This is how an authority's certificate is refused, after its dates have been checked.
            Err(rustls::Error::InvalidCertificate(CertificateError::Other(_))) => {
                if !self.trusted.iter().any(|trusted| trusted[..] == certificate[..]) {
                    return Err(CertificateError::UnknownIssuer.into());
                }
                verify_server_name(&ParsedCertificate::try_from(certificate)?, name)?;
                Ok(ServerCertVerified::assertion())
            }
            result => result,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.standard.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.standard.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.standard.supported_verify_schemes()
    }
}

/// Adds TLS to the connections that are made for one registry.
#[derive(Debug)]
pub(crate) struct Tls(Arc<ClientConfig>);

impl Tls {
    /// In `certs.d`, `NAME.crt` is an authority, and `NAME.cert` with `NAME.key` identifies the client. A file that
    /// cannot be used is only a warning, because it may be meant for Docker's daemon, and the pull may work without it.
    pub(crate) fn for_registry(registry: &str) -> Result<Self, String> {
        let files = files_for(registry);
        let ending_in = |ending: &'static str| files.iter().filter(move |it| it.extension() == Some(ending.as_ref()));
        let skip = |file: &Path, why: String| progress::warn(&format!("{} is not used: {why}", file.display()));
        let mut trusted = rustls_native_certs::load_native_certs().certs;
        let mut roots = RootCertStore::empty();
        if trusted.is_empty() {
            roots.roots.extend_from_slice(webpki_roots::TLS_SERVER_ROOTS);
        }
        for file in ending_in("crt") {
            match read_certificates(file) {
                Ok(certificates) => trusted.extend(certificates),
                Err(why) => skip(file, why),
            }
        }
        roots.add_parsable_certificates(trusted.iter().cloned());
        #[expect(deprecated, reason = "ureq already links ring, and another provider would enlarge the program")]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let standard = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), Arc::clone(&provider)).build();
        let standard = standard.map_err(|_| "no installed certificate is valid; check SSL_CERT_FILE")?;
        let builder = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
        let builder = builder.map_err(|error| error.to_string())?.dangerous();
        let builder = builder.with_custom_certificate_verifier(Arc::new(Verifier { standard, trusted }));
        let identify = |file: &Path| {
            let key = file.with_extension("key");
            let key =
                PrivateKeyDer::from_pem_file(&key).map_err(|_| format!("{} has no readable key", key.display()))?;
            builder.clone().with_client_auth_cert(read_certificates(file)?, key).map_err(|error| error.to_string())
        };
        for file in ending_in("cert") {
            match identify(file) {
                Ok(config) => return Ok(Self(Arc::new(config))),
                Err(why) => skip(file, why),
            }
        }
        Ok(Self(Arc::new(builder.with_no_client_auth())))
    }
}

impl<Plain: Transport> Connector<Plain> for Tls {
    type Out = Box<dyn Transport>;

    fn connect(&self, details: &ConnectionDetails, plain: Option<Plain>) -> Result<Option<Self::Out>, ureq::Error> {
        let Some(plain) = plain else { return Ok(None) };
        let plain: Box<dyn Transport> = Box::new(plain);
        if !details.needs_tls() {
            return Ok(Some(plain));
        }
        let host = details.uri.host().unwrap_or_default().trim_matches(['[', ']']);
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        let mut session = ClientConnection::new(Arc::clone(&self.0), name).map_err(io::Error::other)?;
        let mut socket = TransportAdapter::new(plain, Arc::clone(&details.current_time));
        socket.set_timeout(details.timeout);
        session.complete_io(&mut socket)?;
        let buffers = LazyBuffers::new(details.config.input_buffer_size(), details.config.output_buffer_size());
        Ok(Some(Box::new(Encrypted { stream: StreamOwned::new(session, socket), buffers })))
    }
}

/// A connection after its handshake.
struct Encrypted {
    stream: StreamOwned<ClientConnection, TransportAdapter>,
    buffers: LazyBuffers,
}

impl fmt::Debug for Encrypted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a TLS connection")
    }
}

impl Transport for Encrypted {
    fn buffers(&mut self) -> &mut dyn Buffers {
        &mut self.buffers
    }

    fn transmit_output(&mut self, length: usize, timeout: NextTimeout) -> Result<(), ureq::Error> {
        self.stream.sock.set_timeout(timeout);
        Ok(self.stream.write_all(&self.buffers.output()[..length])?)
    }

    fn await_input(&mut self, timeout: NextTimeout) -> Result<bool, ureq::Error> {
        self.stream.sock.set_timeout(timeout);
        let length = self.stream.read(self.buffers.input_append_buf())?;
        self.buffers.input_appended(length);
        Ok(length != 0)
    }

    fn is_open(&mut self) -> bool {
        self.stream.sock.get_mut().is_open()
    }

    fn is_tls(&self) -> bool {
        true
    }
}
