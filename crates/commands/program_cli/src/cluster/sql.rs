//! Reads the option `--sql`: the kind of a database, or its URL.

use std::collections::BTreeMap;

use percent_encoding::percent_decode_str;
use seedstorm_application::settings::{SqlClient, SqlIsolation, SqlProtocol};

const EXPECTED: &str = "expected `postgres`, `mysql`, or a URL such as postgres://USER:PASSWORD@/DATABASE";

/// What `--sql` says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Database {
    pub(super) client: SqlClient,
    /// Whether the URL has a host or a port, which are not used.
    pub(super) has_address: bool,
}

fn decoded(text: &str) -> Option<String> {
    Some(percent_decode_str(text).decode_utf8_lossy().into_owned()).filter(|text| !text.is_empty())
}

impl Database {
    /// Without a password in the URL, the usual variable of the `terminal` has it. No error quotes the URL.
    pub(super) fn parse(
        url: &str,
        isolation: SqlIsolation,
        terminal: &BTreeMap<String, String>,
    ) -> Result<Self, String> {
        let (scheme, rest) = url.split_once("://").unwrap_or((url, ""));
        let (protocol, variable) = match &*scheme.to_ascii_lowercase() {
            "postgres" | "postgresql" => (SqlProtocol::Postgres, "PGPASSWORD"),
            "mysql" | "mariadb" => (SqlProtocol::Mysql, "MYSQL_PWD"),
            _ => return Err(EXPECTED.to_owned()),
        };
        // People seldom escape the `@`, the `/` or the `?` in a password.
        let (account, rest) = rest.rsplit_once('@').unwrap_or(("", rest));
        let (user, password) = account.split_once(':').unwrap_or((account, ""));
        let (rest, parameters) = rest.split_once('?').unwrap_or((rest, ""));
        let (address, database) = rest.split_once('/').unwrap_or((rest, ""));
        if !["", "sslmode=disable", "sslmode=allow", "sslmode=prefer"].contains(&parameters) {
            return Err("clients use no TLS and no other parameter; remove the `?` and what follows it".to_owned());
        }
        if address.split_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_err() && !address.starts_with('[')) {
            return Err(EXPECTED.to_owned());
        }
        let inherited = || terminal.get(variable).filter(|value| !value.is_empty()).map(|_| format!("${{{variable}}}"));
        let password = decoded(password).or_else(inherited);
        let client = SqlClient { protocol, isolation, user: decoded(user), password, database: decoded(database) };
        Ok(Self { client, has_address: !address.is_empty() })
    }
}

/// The value of `--sql` for these settings.
pub(super) fn url(client: &SqlClient) -> String {
    let scheme = if client.protocol == SqlProtocol::Postgres { "postgres" } else { "mysql" };
    let [user, database] = [&client.user, &client.database].map(|part| part.as_deref().unwrap_or_default());
    match client.password.as_ref().map(|password| format!(":{password}")).unwrap_or_default() {
        password if [user, &password, database] == [""; 3] => scheme.to_owned(),
        password => format!("{scheme}://{user}{password}@/{database}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<String, String> {
        let terminal = BTreeMap::from([("MYSQL_PWD".to_owned(), "x".to_owned())]);
        Database::parse(text, SqlIsolation::default(), &terminal).map(|database| url(&database.client))
    }

    #[test]
    fn urls_are_read_as_people_type_them() {
        for (typed, read) in [
            ("PostgreSQL", "postgres"),
            ("postgres://app@/shop", "postgres://app@/shop"),
            ("postgresql://app:a%40b@localhost:5432/shop?sslmode=disable", "postgres://app:a@b@/shop"),
            ("postgres://app:a@b/c?d@db/shop", "postgres://app:a@b/c?d@/shop"),
            ("mariadb://app@[::1]:3306", "mysql://app:${MYSQL_PWD}@/"),
            ("mysql://app:own@/shop", "mysql://app:own@/shop"),
        ] {
            assert_eq!(parse(typed).unwrap(), read);
        }
        for typed in
            ["oracle://app:hidden@/shop", "postgres://app:hidden", "postgres://app:hidden@/shop?sslmode=require"]
        {
            assert!(!parse(typed).unwrap_err().contains("hidden"), "{typed}");
        }
    }
}
