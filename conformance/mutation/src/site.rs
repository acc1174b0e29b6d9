//! Finds every mutation of a source file.
//!
//! Macro arguments, and with them log messages and assertions, are not parsed. Tests, formatting code and constant contexts,
//! which cannot read a switch, are skipped.

use std::ops::Range;

use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Attribute, BinOp, Block, Expr, Signature, Stmt, UnOp};

/// A kind of mutation. The ranges are those of the operator's text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Operator {
    /// Deletes a call or an assignment.
    Delete,
    /// Replaces the condition of an `if` or a match guard with a constant.
    Force(bool),
    /// Makes the pattern of an `if let` fail.
    NeverMatch,
    /// Negates `==`, `!=` or `!`.
    Negate,
    /// Includes or excludes the boundary of a comparison, which is named as in `PartialOrd`.
    Boundary(&'static str, Range<usize>),
    /// Swaps `&&` and `||`.
    Logical(Range<usize>),
    /// Swaps `min` and `max`.
    Extremum(&'static str, Range<usize>),
    /// Makes a `sum` one less, or a `difference` one more.
    OffByOne(&'static str),
}

impl Operator {
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::Delete => "delete",
            Self::Force(true) => "true",
            Self::Force(false) | Self::NeverMatch => "false",
            Self::Negate => "negate",
            Self::Boundary(..) => "boundary",
            Self::Logical(_) => "and-or",
            Self::Extremum(..) => "min-max",
            Self::OffByOne(_) => "off-by-one",
        }
    }
}

/// One mutation of one expression or statement.
#[derive(Clone, Debug)]
pub(crate) struct Site {
    pub operator: Operator,
    pub bytes: Range<usize>,
    pub lines: Range<usize>,
    pub function: String,
    pub function_lines: Range<usize>,
}

pub(crate) fn sites(source: &str) -> syn::Result<Vec<Site>> {
    let mut finder = Finder::default();
    finder.visit_file(&syn::parse_file(source)?);
    Ok(finder.sites)
}

#[derive(Default)]
struct Finder {
    function: Option<(String, Range<usize>)>,
    sites: Vec<Site>,
}

fn lines(node: &impl Spanned) -> Range<usize> {
    let span = node.span();
    span.start().line..span.end().line + 1
}

fn is_conditional(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|it| it.path().is_ident("cfg"))
}

/// Whether a condition binds variables, so that it must stay a chain of `&&`.
fn has_let(condition: &Expr) -> bool {
    match condition {
        Expr::Let(_) => true,
        Expr::Binary(it) => has_let(&it.left) || has_let(&it.right),
        _ => false,
    }
}

impl Finder {
    fn add(&mut self, operator: Operator, node: &impl Spanned) {
        if let Some((function, function_lines)) = self.function.clone() {
            self.sites.push(Site {
                operator,
                bytes: node.span().byte_range(),
                lines: lines(node),
                function,
                function_lines,
            });
        }
    }

    fn function(&mut self, attributes: &[Attribute], signature: &Signature, body: &Block) {
        if signature.constness.is_none() && signature.ident != "fmt" && !is_conditional(attributes)
        {
            let function = (signature.ident.to_string(), lines(body));
            let outer = self.function.replace(function);
            self.visit_block(body);
            self.function = outer;
        }
    }

    fn condition(&mut self, condition: &Expr) {
        if has_let(condition) {
            self.add(Operator::NeverMatch, condition);
        } else {
            self.add(Operator::Force(true), condition);
            self.add(Operator::Force(false), condition);
        }
    }
}

impl Visit<'_> for Finder {
    fn visit_item(&mut self, item: &syn::Item) {
        match item {
            syn::Item::Fn(it) => self.function(&it.attrs, &it.sig, &it.block),
            syn::Item::Mod(syn::ItemMod { attrs, .. })
            | syn::Item::Impl(syn::ItemImpl { attrs, .. })
            | syn::Item::Trait(syn::ItemTrait { attrs, .. })
                if !is_conditional(attrs) =>
            {
                visit::visit_item(self, item);
            }
            _ => {}
        }
    }

    fn visit_impl_item_fn(&mut self, item: &syn::ImplItemFn) {
        self.function(&item.attrs, &item.sig, &item.block);
    }

    fn visit_trait_item_fn(&mut self, item: &syn::TraitItemFn) {
        if let Some(body) = &item.default {
            self.function(&item.attrs, &item.sig, body);
        }
    }

    fn visit_type(&mut self, _: &syn::Type) {}

    fn visit_arm(&mut self, arm: &syn::Arm) {
        if let Some((_, guard)) = &arm.guard {
            self.condition(guard);
        }
        visit::visit_arm(self, arm);
    }

    fn visit_stmt(&mut self, statement: &Stmt) {
        let has_only_effects = match statement {
            Stmt::Local(local) => matches!(local.pat, syn::Pat::Wild(_)),
            Stmt::Expr(expression, Some(_)) => matches!(
                expression,
                Expr::Assign(_)
                    | Expr::Await(_)
                    | Expr::Binary(_)
                    | Expr::Call(_)
                    | Expr::MethodCall(_)
                    | Expr::Try(_)
            ),
            _ => false,
        };
        if has_only_effects {
            self.add(Operator::Delete, statement);
        }
        visit::visit_stmt(self, statement);
    }

    fn visit_expr(&mut self, expression: &Expr) {
        let operator = match expression {
            Expr::Const(_) => return,
            // The length is a constant.
            Expr::Repeat(it) => return self.visit_expr(&it.expr),
            Expr::If(it) => {
                self.condition(&it.cond);
                None
            }
            Expr::Unary(it) if matches!(it.op, UnOp::Not(_)) => Some(Operator::Negate),
            Expr::Binary(it) if !has_let(expression) => of_binary(&it.op),
            Expr::MethodCall(it) if it.args.len() == 1 => of_method(it),
            _ => None,
        };
        if let Some(operator) = operator {
            self.add(operator, expression);
        }
        visit::visit_expr(self, expression);
    }
}

fn of_binary(operator: &BinOp) -> Option<Operator> {
    let text = operator.span().byte_range();
    Some(match operator {
        BinOp::Eq(_) | BinOp::Ne(_) => Operator::Negate,
        BinOp::Lt(_) => Operator::Boundary("lt", text),
        BinOp::Le(_) => Operator::Boundary("le", text),
        BinOp::Gt(_) => Operator::Boundary("gt", text),
        BinOp::Ge(_) => Operator::Boundary("ge", text),
        BinOp::And(_) | BinOp::Or(_) => Operator::Logical(text),
        BinOp::Add(_) => Operator::OffByOne("sum"),
        BinOp::Sub(_) => Operator::OffByOne("difference"),
        _ => return None,
    })
}

fn of_method(call: &syn::ExprMethodCall) -> Option<Operator> {
    let text = call.dot_token.span.byte_range().start..call.method.span().byte_range().end;
    Some(match call.method.to_string().as_str() {
        "min" => Operator::Extremum("min", text),
        "max" => Operator::Extremum("max", text),
        "saturating_add" | "wrapping_add" => Operator::OffByOne("sum"),
        "saturating_sub" | "wrapping_sub" => Operator::OffByOne("difference"),
        _ => return None,
    })
}
