package handler

// Keyword returns the upper-case keyword that arg matches, or "".
func Keyword(arg string, keywords ...string) string {
	for _, word := range keywords {
		if IsKeyword(arg, word) {
			return word
		}
	}
	return ""
}
