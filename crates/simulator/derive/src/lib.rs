//! The derive macros of seedstorm, which re-exports them. Their traits are documented there.

mod bugs;

use proc_macro::TokenStream;
use quote::{ToTokens, quote};
use syn::{Data, DeriveInput, Error, Ident, Variant, parse_macro_input};

/// Implements `seedstorm::process::Names`: the names of an enum's variants, or of a struct, in snake case.
#[proc_macro_derive(Names)]
pub fn names(input: TokenStream) -> TokenStream {
    let DeriveInput { ident, generics, data, .. } = parse_macro_input!(input as DeriveInput);
    let (names, variants): (Vec<String>, Vec<_>) = match &data {
        Data::Enum(data) => {
            data.variants.iter().map(|Variant { ident, .. }| (snake_case(ident), quote!(Self::#ident))).unzip()
        }
        Data::Struct(_) => (vec![snake_case(&ident)], vec![quote!(Self)]),
        Data::Union(_) => return Error::new_spanned(ident, "a union has no names").to_compile_error().into(),
    };
    let (of_impl, of_type, bounds) = generics.split_for_impl();
    quote! {
        impl #of_impl ::seedstorm::process::Names for #ident #of_type #bounds {
            const NAMES: &'static [&'static str] = &[#(#names),*];

            fn name(&self) -> &'static str {
                match *self {
                    #(#variants { .. } => #names,)*
                }
            }
        }
    }
    .into()
}

/// Implements `seedstorm::protocol::Bugs`: a table of the bugs that an enum's variants stand for.
#[proc_macro_derive(Bugs, attributes(bug))]
pub fn bugs(input: TokenStream) -> TokenStream {
    match bugs::table(&parse_macro_input!(input as DeriveInput)) {
        Ok(table) => table.into_token_stream().into(),
        Err(error) => error.to_compile_error().into(),
    }
}

/// As seedstorm names a value by its `Debug` text.
fn snake_case(ident: &Ident) -> String {
    let mut name = String::new();
    for c in ident.to_string().trim_start_matches("r#").chars() {
        if c.is_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.extend(c.to_lowercase());
    }
    name
}
