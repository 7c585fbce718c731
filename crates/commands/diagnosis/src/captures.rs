//! The files that are written from what programs do in a run: its packets, and the core of a process that crashes.

use std::cell::RefCell;
use std::io::{self, BufWriter};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use seedstorm_account::Pcap;
use seedstorm_base::atomic_file::{parent_directory, temporary_file_in};
use seedstorm_campaign::runner::inspection::{Capture, Inspection};
use seedstorm_cli::pipeline::inspector::Captures;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_cli::terminal::pending_files;
use seedstorm_cli::terminal::shell::quote;
use seedstorm_model::process::capture::{FatalSignal, NodeEvent};
use tempfile::NamedTempFile;

#[derive(Default)]
struct Captured {
    /// The first error replaces it.
    packets: Option<io::Result<Pcap<BufWriter<NamedTempFile>>>>,
    last_crash: Option<FatalSignal>,
}

/// The files of one run.
pub(crate) struct CaptureFiles {
    pcap: Option<PathBuf>,
    core: Option<PathBuf>,
    captured: Rc<RefCell<Captured>>,
}

impl CaptureFiles {
    pub(crate) fn new(pcap: Option<&Path>, core: Option<&Path>) -> Self {
        let packets = pcap.map(|path| Pcap::new(BufWriter::new(temporary_file_in(parent_directory(path))?)));
        let captured = Rc::new(RefCell::new(Captured { packets, last_crash: None }));
        Self { pcap: pcap.map(Path::to_owned), core: core.map(Path::to_owned), captured }
    }
}

impl Captures for CaptureFiles {
    fn inspection(&self) -> Inspection {
        let shared = Rc::clone(&self.captured);
        let capture: Capture = Box::new(move |captured| {
            let Captured { packets, last_crash } = &mut *shared.borrow_mut();
            if let Some(Err(error)) = packets.as_mut().and_then(|it| it.as_mut().ok()).map(|it| it.capture(&captured)) {
                *packets = Some(Err(error));
            }
            if let NodeEvent::FatalSignal(crash) = captured.event {
                *last_crash = Some(crash);
            }
        });
        let mut inspection = Inspection {
            capture: self.pcap.as_ref().or(self.core.as_ref()).and(Some(capture)),
            ..Inspection::default()
        };
        inspection.settings.core_file = self.core.as_deref().map(pending_files::place);
        inspection
    }

    fn finish(self: Box<Self>, note: &dyn Fn(&str)) -> Result<(), CliError> {
        let Captured { packets, last_crash } = self.captured.take();
        if let Some((path, packets)) = self.pcap.zip(packets) {
            let file = packets.and_then(|it| it.finish().into_inner().map_err(io::IntoInnerError::into_error));
            file.and_then(|file| file.persist(pending_files::place(&path)).map_err(|it| it.error))
                .map_err(|it| CliError::unwritable(&path, &it))?;
        }
        let Some(path) = self.core.map(|path| path.display().to_string()) else { return Ok(()) };
        match last_crash.and_then(|crash| Some((crash.summary, crash.core?))) {
            None => note("--core: no process crashed with a signal, so no core dump was written"),
            Some((summary, Ok(program))) => {
                note(&format!("{summary}; to open the core dump: gdb {} {}", quote(&program), quote(&path)));
            }
            Some((_, Err(why))) => return Err(CliError::input(format!("{path}: cannot be written: {why}"))),
        }
        Ok(())
    }
}
