//! The parts of a scenario's results that only some kinds of system have, such as the broken calls of a suite.
//!
//! In JSON, the fields of all sections stand beside the general ones.

use std::any::Any;
use std::fmt::Debug;

use seedstorm_base::json;
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value};

use super::coverage::Coverage;
use super::run::Job;
use super::tally::Tally;
use super::verdict::CampaignVerdict;
use crate::slot::{General, Slot};

/// One section.
pub trait Section: Any + Debug + Send + Sync + erased_serde::Serialize {
    /// A copy of it.
    fn duplicate(&self) -> Box<dyn Section>;

    /// The verdict on what it has recorded.
    fn verdict(&self) -> CampaignVerdict {
        CampaignVerdict::Holds
    }

    /// Corrects what the runs are said to have left untested.
    fn correct_coverage(&self, _tally: &Tally, _coverage: &mut Coverage) {}

    /// Takes the section of its own type out of those of another shard, and adds it.
    ///
    /// # Errors
    /// They do not fit together. The message continues the name of the scenario.
    fn merge(&mut self, others: &mut Sections) -> Result<(), String>;
}

/// Knows the types of all sections.
pub trait SectionTypes: Sync {
    /// The sections of a job before its first run.
    fn of_job(&self, _job: &Job<'_>) -> Sections {
        Sections::default()
    }

    /// Reads the fields of stored results that are not general ones.
    ///
    /// # Errors
    /// One is unknown or invalid.
    fn read(&self, fields: Map<String, Value>) -> Result<Sections, String> {
        let advice = "the results of programs need seedstorm's feature `programs`";
        fields.keys().next().map_or(Ok(Sections::default()), |name| Err(format!("unknown field `{name}`; {advice}")))
    }
}

impl SectionTypes for General {}

/// The sections that this program knows.
pub static SECTION_TYPES: Slot<dyn SectionTypes> = Slot::new(&General);

/// At most one section of each type.
#[derive(Debug, Default)]
pub struct Sections(Vec<Box<dyn Section>>);

impl Sections {
    fn position<S: Section>(&self) -> Option<usize> {
        self.0.iter().position(|section| (&**section as &dyn Any).is::<S>())
    }

    /// The section of this type.
    #[must_use]
    pub fn get<S: Section>(&self) -> Option<&S> {
        (&*self.0[self.position::<S>()?] as &dyn Any).downcast_ref()
    }

    /// Removes the section of this type.
    pub fn take<S: Section>(&mut self) -> Option<S> {
        let section: Box<dyn Any> = self.0.remove(self.position::<S>()?);
        section.downcast().ok().map(|section| *section)
    }

    /// Adds a section, in place of one of the same type.
    pub fn insert<S: Section>(&mut self, section: S) {
        self.take::<S>();
        self.0.push(Box::new(section));
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &dyn Section> {
        self.0.iter().map(|section| &**section)
    }

    pub(super) fn merge(&mut self, mut others: Self) -> Result<(), String> {
        self.0.iter_mut().try_for_each(|section| section.merge(&mut others))?;
        self.0.extend(others.0);
        Ok(())
    }
}

impl Clone for Sections {
    fn clone(&self) -> Self {
        Self(self.iter().map(Section::duplicate).collect())
    }
}

impl PartialEq for Sections {
    fn eq(&self, other: &Self) -> bool {
        json::to_value(self) == json::to_value(other)
    }
}

impl Eq for Sections {}

/// Writes the fields of several sections as those of one object.
struct Flattened<'a>(&'a [Box<dyn Section>]);

impl Serialize for Flattened<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        #[derive(Serialize)]
        struct Both<'a> {
            #[serde(flatten)]
            first: &'a dyn erased_serde::Serialize,
            #[serde(flatten)]
            rest: &'a dyn erased_serde::Serialize,
        }
        match self.0.split_first() {
            Some((first, rest)) => Both { first: &**first, rest: &Flattened(rest) }.serialize(serializer),
            None => Map::new().serialize(serializer),
        }
    }
}

impl Serialize for Sections {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Flattened(&self.0).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Sections {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        SECTION_TYPES.get().read(Map::deserialize(deserializer)?).map_err(D::Error::custom)
    }
}
