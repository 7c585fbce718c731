//! `images`: lists and prunes the cache of container images.

use std::io::{self, Write};
use std::time::Duration;

use seedstorm_cli::options::added::Command;
use seedstorm_cli::report::terminal::{Table, TextReport, TextStyle, count, plural, visible};
use seedstorm_cli::terminal::console::Console;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_cli::terminal::exit::Exit;
use seedstorm_cli::terminal::heartbeat;
use seedstorm_cli::terminal::units::wall_time;
use seedstorm_image::Listed;
use seedstorm_kernel::runner::Runner;

/// {programs} List or remove the cached container images
///
/// The cache is the directory in SEEDSTORM_CACHE, or ~/.cache/seedstorm if that variable is not set. A tag is pulled
/// only once, unless `pull_policy` says otherwise; to get a newer image, remove the cached one.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Select only images whose name or id contains this text
    #[arg(value_name = "TEXT")]
    text: Option<String>,
    /// Select only images that have not been used for this long, such as 720h
    #[arg(long, value_name = "TIME", value_parser = wall_time)]
    unused_for: Option<Duration>,
    /// Remove the selected images, and files left over from interrupted pulls
    #[arg(long)]
    prune: bool,
}

/// Prints the progress and the warnings of pulls and builds, in any command.
pub(crate) fn print_messages() {
    seedstorm_image::on_progress(heartbeat::print);
    seedstorm_image::on_warning(|text| {
        // A closed pipe is not an error.
        let _ = io::stderr().write_all(format!("note: {}\n", visible(text)).as_bytes());
    });
}

fn megabytes(bytes: u64) -> String {
    format!("{} MB", count(bytes.div_ceil(1_000_000)))
}

impl Command for Args {
    fn execute(&self, _runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError> {
        execute(self, console)
    }
}

fn execute(args: &Args, console: &mut Console) -> Result<Exit, CliError> {
    let is_meant = |image: &Listed| {
        let has_text = |text: &String| image.names.iter().chain([&image.id]).any(|name| name.contains(text));
        args.text.as_ref().is_none_or(has_text) && args.unused_for.is_none_or(|time| image.unused_for >= time)
    };
    if args.prune {
        let (images, bytes) = seedstorm_image::prune(&is_meant).map_err(CliError::input)?;
        console.print(&format!("Removed {}, and freed {}.\n", plural(images as u64, "image"), megabytes(bytes)));
        return Ok(Exit::Holds);
    }
    let mut table = Table::new(&["<id", "size", "days unused", "<names"]);
    for image in seedstorm_image::list().map_err(CliError::input)?.into_iter().filter(is_meant) {
        let (id, days) = (image.id["sha256:".len()..][..12].to_owned(), image.unused_for.as_secs() / 86_400);
        table.row(TextStyle::Plain, vec![id, megabytes(image.size), count(days), image.names.join(", ")]);
    }
    let mut out = TextReport::new(console.format());
    if table.is_empty() {
        out.raw("There are no images.");
    } else {
        out.indented(&table);
    }
    console.print(&out.into_text());
    Ok(Exit::Holds)
}
