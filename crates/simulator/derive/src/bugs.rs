//! `#[derive(Bugs)]`.

use crate::snake_case;
use quote::{ToTokens, quote};
use syn::meta::ParseNestedMeta;
use syn::punctuated::Punctuated;
use syn::{Attribute, Data, DeriveInput, Error, Expr, ExprLit, Fields, Ident, Lit, LitStr, Meta, Token, Variant};
use syn::{parenthesized, token};

/// What the attribute `bug` says, as far as it was read.
#[derive(Default)]
struct Keys {
    breaks: Option<Vec<LitStr>>,
    reached: Option<LitStr>,
    source: Option<LitStr>,
}

/// The implementation of the trait, or all that is wrong with the enum.
pub(crate) fn table(DeriveInput { ident, data, .. }: &DeriveInput) -> Result<impl ToTokens, Error> {
    let Data::Enum(data) = data else {
        return Err(Error::new_spanned(ident, "only the variants of an enum can be bugs"));
    };
    let (mut infos, mut errors) = (Vec::new(), None::<Error>);
    for variant in &data.variants {
        match (info(variant), &mut errors) {
            (Ok(info), _) => infos.push(info),
            (Err(error), Some(errors)) => errors.combine(error),
            (Err(error), None) => errors = Some(error),
        }
    }
    if let Some(errors) = errors {
        return Err(errors);
    }
    let variants = data.variants.iter().map(|variant| &variant.ident);
    let names = variants.clone().map(kebab_case);
    Ok(quote! {
        impl ::seedstorm::protocol::Bugs for #ident {
            const BUGS: &'static [::seedstorm::protocol::BugInfo] = &[#(#infos),*];

            fn named(name: &str) -> ::core::option::Option<Self> {
                match name {
                    #(#names => ::core::option::Option::Some(Self::#variants),)*
                    _ => ::core::option::Option::None,
                }
            }
        }
    })
}

fn kebab_case(ident: &Ident) -> String {
    snake_case(ident).replace('_', "-")
}

fn info(Variant { ident, attrs, fields, .. }: &Variant) -> Result<impl ToTokens, Error> {
    if !matches!(fields, Fields::Unit) {
        return Err(Error::new_spanned(fields, "a bug has no fields"));
    }
    let mut keys = Keys::default();
    for attribute in attrs.iter().filter(|attribute| attribute.path().is_ident("bug")) {
        attribute.parse_nested_meta(|key| keys.read(&key))?;
    }
    let Some(about) = first_sentence(attrs) else {
        return Err(Error::new_spanned(ident, "a doc comment must say what the protocol does wrong"));
    };
    let Some(breaks) = keys.breaks else {
        let message = "the properties that it may violate are missing, such as `#[bug(breaks(\"agreement\"))]`";
        return Err(Error::new_spanned(ident, message));
    };
    let name = kebab_case(ident);
    let [reached, source] = [keys.reached, keys.source].map(|text| text.map_or_else(String::new, |text| text.value()));
    Ok(quote! {
        ::seedstorm::protocol::BugInfo {
            name: #name,
            about: #about,
            breaks: &[#(#breaks),*],
            reached: #reached,
            source: #source,
        }
    })
}

impl Keys {
    fn read(&mut self, key: &ParseNestedMeta<'_>) -> Result<(), Error> {
        let name = key.path.get_ident().map(Ident::to_string).unwrap_or_default();
        let place = match name.as_str() {
            "breaks" if self.breaks.is_some() => return Err(key.error("`breaks` is there twice")),
            "breaks" => {
                self.breaks = Some(list(key)?);
                return Ok(());
            }
            "reached" => &mut self.reached,
            "source" => &mut self.source,
            _ => return Err(key.error("unknown key; there are `breaks`, `reached` and `source`")),
        };
        if place.replace(key.value()?.parse()?).is_some() {
            return Err(key.error(format!("`{name}` is there twice")));
        }
        Ok(())
    }
}

/// The texts in parentheses. `breaks = ["agreement"]` would be as clear, but rustfmt formats no attribute that has it.
fn list(key: &ParseNestedMeta<'_>) -> Result<Vec<LitStr>, Error> {
    let error = || key.error("names of properties are expected, such as `breaks(\"agreement\", \"validity\")`");
    if !key.input.peek(token::Paren) {
        return Err(error());
    }
    let content;
    parenthesized!(content in key.input);
    let names = Punctuated::<LitStr, Token![,]>::parse_terminated(&content)?;
    if names.is_empty() { Err(error()) } else { Ok(names.into_iter().collect()) }
}

/// The first paragraph of a doc comment, as reports show it: without its full stop, and with a small first letter
/// unless the first word is an abbreviation.
fn first_sentence(attributes: &[Attribute]) -> Option<String> {
    let text = |attribute: &Attribute| match &attribute.meta {
        Meta::NameValue(doc) if doc.path.is_ident("doc") => match &doc.value {
            Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) => Some(text.value()),
            _ => None,
        },
        _ => None,
    };
    let lines: Vec<String> = attributes.iter().filter_map(text).collect();
    let lines = lines.iter().flat_map(|text| text.split('\n')).map(str::trim);
    let paragraph: Vec<&str> = lines.skip_while(|line| line.is_empty()).take_while(|line| !line.is_empty()).collect();
    let paragraph = paragraph.join(" ");
    let sentence = paragraph.strip_suffix('.').unwrap_or(&paragraph);
    let first = sentence.chars().next()?;
    let rest = &sentence[first.len_utf8()..];
    if rest.split(' ').next()?.contains(char::is_uppercase) {
        return Some(sentence.to_owned());
    }
    Some(first.to_lowercase().chain(rest.chars()).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The errors for these variants.
    fn errors(variants: &str) -> Vec<String> {
        let input = syn::parse_str(&format!("enum Bug {{ {variants} }}")).unwrap();
        table(&input).err().into_iter().flatten().map(|error| error.to_string()).collect()
    }

    #[test]
    fn errors_say_what_to_write() {
        let attribute = |keys: &str| errors(&format!("/** A bug. */ #[bug({keys})] Lost"));
        assert_eq!(attribute(r#"breaks("agreement"), reached = "restarts", source = "a paper""#), [""; 0]);
        assert_eq!(
            attribute(r#"breaks("a"), sauce = "b""#),
            ["unknown key; there are `breaks`, `reached` and `source`"]
        );
        assert_eq!(attribute(r#"breaks("a"), source = "b", source = "c""#), ["`source` is there twice"]);
        let no_list = "names of properties are expected, such as `breaks(\"agreement\", \"validity\")`";
        assert_eq!(attribute(r#"breaks = ["agreement"]"#), [no_list]);
        assert_eq!(attribute("breaks()"), [no_list]);
        assert_eq!(
            errors(r#"/** A bug. */ Lost, #[bug(breaks("agreement"))] Torn, /** A bug. */ Late(u64)"#),
            [
                "the properties that it may violate are missing, such as `#[bug(breaks(\"agreement\"))]`",
                "a doc comment must say what the protocol does wrong",
                "a bug has no fields",
            ]
        );
    }

    #[test]
    fn the_first_paragraph_becomes_a_description() {
        let about = |text: &str| {
            let variant: Variant = syn::parse_str(&format!("{text}\nLost")).unwrap();
            first_sentence(&variant.attrs)
        };
        assert_eq!(about("/// A node forgets\n/// its vote.\n///\n/// More.").unwrap(), "a node forgets its vote");
        assert_eq!(about("/// TCP is trusted").unwrap(), "TCP is trusted");
        assert_eq!(about("#[doc(hidden)]"), None);
    }
}
