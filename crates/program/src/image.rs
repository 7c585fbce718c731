//! Gets the image of a group, and applies its configuration: the entry point, the environment and the user.

use std::sync::Arc;

use seedstorm_machine::image::Image;
use seedstorm_model::protocol::ParamError;

use crate::service::ImageDigests;
use crate::settings::Settings;

/// How many bytes of `/etc/passwd` or `/etc/group` are read.
const LONGEST_TABLE: u64 = 1 << 20;

impl Settings {
    /// Its image, if it has one. That is pulled or built if necessary.
    pub(crate) fn image(&self) -> Result<Option<(Arc<Image>, ImageDigests)>, ParamError> {
        let Some(name) = &self.image else { return Ok(None) };
        let field = if self.build.is_some() { "build" } else { "image" };
        self.get_image(name).map(Some).map_err(|why| ParamError::new(field, format!("the image {name:.200}: {why}")))
    }

    #[cfg(feature = "images")]
    fn get_image(&self, name: &str) -> Result<(Arc<Image>, ImageDigests), String> {
        use seedstorm_image::{Build, Pin, Request};
        let pin = self.image_digests.get(name).cloned().map(|ImageDigests { id, manifest }| Pin { id, manifest });
        let build = self.build.clone().map(|it| {
            let context = if it.context.contains(':') { it.context.into() } else { self.in_project(&it.context) };
            Build { context, dockerfile: it.dockerfile, target: it.target, args: it.args }
        });
        let (name, sources, directory) = (name.to_owned(), self.image_sources.clone(), self.in_project(""));
        let (image, Pin { id, manifest }) = seedstorm_image::get(&Request { name, build, pin, sources, directory })?;
        Ok((image, ImageDigests { id, manifest }))
    }

    #[cfg(not(feature = "images"))]
    fn get_image(&self, _: &str) -> Result<(Arc<Image>, ImageDigests), String> {
        Err("it needs seedstorm's feature \"images\", without which this program was built".to_owned())
    }
}

/// The lines of a table such as `/etc/passwd`, each split into its fields.
fn table(image: &Image, path: &str) -> Vec<Vec<String>> {
    let file = image.resolve(path).and_then(|path| image.content(&path));
    let file = file.filter(|file| file.metadata().is_ok_and(|status| status.len() <= LONGEST_TABLE));
    let text = file.and_then(|file| std::fs::read_to_string(file).ok()).unwrap_or_default();
    text.lines().map(|line| line.split(':').map(str::to_owned).collect()).collect()
}

/// The ids and the home directory of `USER` or `USER:GROUP`, as Docker finds them. The default is root.
pub(crate) fn user(image: &Image, text: &str) -> Result<([u32; 2], String), ParamError> {
    let (user, group) = text.split_once(':').map_or((text, None), |(user, group)| (user, Some(group)));
    let user = if user.is_empty() { "0" } else { user };
    let find = |path: &str, name: &str| {
        table(image, path).into_iter().find(|it| it[0] == name || it.get(2).is_some_and(|id| id == name))
    };
    let id = |row: &Option<Vec<String>>, name: &str, what: &str| {
        let id =
            row.as_ref().and_then(|row| row.get(2)).map_or(if name == "root" { "0" } else { name }, String::as_str);
        let id = id.parse().ok().filter(|&id| id != u32::MAX);
        id.ok_or_else(|| ParamError::new("user", format!("the image has no {what} {name:?}")))
    };
    let row = find("/etc/passwd", user);
    let field = |number: usize| row.as_ref()?.get(number);
    let own_group = || Ok(field(3).and_then(|id| id.parse().ok()).unwrap_or(0));
    let group = group.map_or_else(own_group, |group| id(&find("/etc/group", group), group, "group"))?;
    Ok(([id(&row, user, "user")?, group], field(5).cloned().unwrap_or_else(|| "/".to_owned())))
}

/// The variables of the image, and those that Docker adds, as far as `own` does not replace them.
pub(crate) fn environment(image: &Image, home: &str, own: Vec<String>) -> Vec<String> {
    let usual = [format!("PATH={}", crate::container::SEARCH_PATH), format!("HOME={home}")];
    let mut all: Vec<String> = Vec::new();
    for variable in usual.into_iter().chain(image.config.env.iter().cloned()).chain(own) {
        all.retain(|known| known.split('=').next() != variable.split('=').next());
        all.push(variable);
    }
    all
}
